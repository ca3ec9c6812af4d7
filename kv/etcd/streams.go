package etcd

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// cutOffGrace is how long a stream stays open on a node that is cut off.
const cutOffGrace = 300 * time.Millisecond

// messages is the stream of a call, over either protocol. One goroutine may send while another
// receives.
type messages interface {
	SendMsg(m any) error
	RecvMsg(m any) error
}

// streamContext returns the context of a long stream, which ends with the cause of end, or when the
// node is cut off (GATE-3). The caller must call release.
func (c *call) streamContext(ctx, end context.Context) (_ context.Context, release func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	unregister := context.AfterFunc(end, func() { cancel(context.Cause(end)) })
	forget := c.cfg.Service.WhenCutOff(cutOffGrace, func() { cancel(errNoLeader) })
	return ctx, func() {
		unregister()
		forget()
		cancel(nil)
	}
}

// streamError returns the error that ends a stream after err. Go clients only resume after
// UNAVAILABLE, and give up on "no leader", so they get that only if they have asked for it.
func streamError(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	switch _, isStatus := status.FromError(err); {
	case !isStatus:
		return status.FromContextError(err).Err()
	case errors.Is(err, errNoLeader) && !slices.Contains(metadata.ValueFromIncomingContext(ctx, "hasleader"), "true"):
		return errTimeout
	case status.Code(err) == codes.ResourceExhausted:
		return status.Error(codes.Unavailable, "the node has no memory for this stream: read it faster, or use another node")
	}
	return err
}

// inbox has the requests of a stream. err is set before values is closed, and is io.EOF if the
// client has nothing more to send.
type inbox[T any] struct {
	values chan T
	err    error
}

// receive reads the requests of a stream in the background, at most ahead of its handler. keep
// returns what the handler needs of a request.
func receive[Request, T any](ctx context.Context, s messages, ahead int, keep func(*Request) T) *inbox[T] {
	in := &inbox[T]{values: make(chan T, ahead)}
	go func() {
		for {
			req := new(Request)
			if in.err = s.RecvMsg(req); in.err != nil {
				close(in.values)
				return
			}
			select {
			case in.values <- keep(req):
			case <-ctx.Done():
				return
			}
		}
	}()
	return in
}
