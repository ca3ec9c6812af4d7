package grpcio

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

// Goal: a local stream delivers every response before it ends, and the client and the node share
// no memory. Method: the node echoes values, which the client overwrites after sending them.
func TestLocalStreamCopiesAndDeliversAllMessages(t *testing.T) {
	const batches, each = 50, 20
	s := startService(t, &fakeNode{id: 1}, KVConfig{MaxBatchBytes: 1 << 10})
	stream := s.kv.LocalStream(t.Context())
	sent := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < batches && err == nil; i++ {
			value := []byte("value")
			err = stream.Send(writes(i*each, each, value))
			clear(value)
		}
		if err == nil {
			err = stream.CloseSend()
		}
		sent <- err
	}()
	var next uint64
	batch, err := stream.Recv()
	for ; err == nil; batch, err = stream.Recv() {
		for _, resp := range batch.Responses {
			require.Equal(t, next, resp.Id)
			require.Equal(t, "value", string(resp.Results[0].Value))
			next++
		}
	}
	require.Equal(t, io.EOF, err)
	require.NoError(t, <-sent)
	require.EqualValues(t, batches*each, next)
	require.Zero(t, s.kv.HeldBytes())
}

// Goal: a local stream ends with its context and with the service, and then holds no memory.
func TestLocalStreamEnds(t *testing.T) {
	s := startService(t, &fakeNode{id: 1}, KVConfig{MaxOutstanding: 4})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	unread := s.kv.LocalStream(ctx)
	blocked := make(chan error, 1)
	go func() {
		var err error
		for err == nil {
			err = unread.Send(writes(0, 1, nil))
		}
		blocked <- err
	}()
	eventually(t, func() bool { return s.requests(t) >= 4 })
	cancel()
	require.ErrorIs(t, <-blocked, context.Canceled)
	eventually(t, func() bool { return s.kv.HeldBytes() == 0 })

	idle := s.kv.LocalStream(t.Context())
	s.kv.Stop()
	_, err := idle.Recv()
	require.Equal(t, errStopping, err)
}
