package grpcio

import (
	"context"
	"io"

	"google.golang.org/grpc/mem"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// LocalStream opens a Stream for the node's own client, which lasts at most as long as ctx. It has
// the limits of any other Stream, but no socket and no authentication. Its messages are encoded all
// the same, so that the client and the node share no memory.
func (k *KV) LocalStream(ctx context.Context) client.Stream {
	ctx, end := context.WithCancelCause(ctx)
	requests, responses := make(chan mem.BufferSlice, 1), make(chan mem.BufferSlice, 1)
	go func() {
		err := k.serveStream(pipeEnd[kvpb.RequestBatch, kvpb.ResponseBatch]{ctx, requests, responses})
		if err == nil {
			err = io.EOF
		}
		end(err)
	}()
	return pipeEnd[kvpb.ResponseBatch, kvpb.RequestBatch]{ctx, responses, requests}
}

// pipeEnd is one end of a stream within the process. When the stream ends, ctx has the reason as
// its cause.
type pipeEnd[In, Out any] struct {
	ctx context.Context
	in  <-chan mem.BufferSlice
	out chan<- mem.BufferSlice
}

func (p pipeEnd[In, Out]) Context() context.Context { return p.ctx }

func (p pipeEnd[In, Out]) Send(message *Out) error {
	data, err := dial.Codec{}.Marshal(message)
	if err != nil {
		return err
	}
	select {
	case p.out <- data:
		return nil
	case <-p.ctx.Done():
		return context.Cause(p.ctx)
	}
}

func (p pipeEnd[In, Out]) CloseSend() error {
	close(p.out)
	return nil
}

func (p pipeEnd[In, Out]) Recv() (*In, error) {
	var data mem.BufferSlice
	var open bool
	select {
	case data, open = <-p.in:
	case <-p.ctx.Done():
		select {
		case data, open = <-p.in: // it was sent before the end
		default:
			return nil, context.Cause(p.ctx)
		}
	}
	if !open {
		return nil, io.EOF
	}
	defer data.Free()
	message := new(In)
	return message, dial.Codec{}.Unmarshal(data, message)
}
