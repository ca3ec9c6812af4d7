package etcd

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/service"
)

// retryPause is the pause before a stream repeats a request that has found no leader.
const retryPause = 250 * time.Millisecond

// messages is the stream of a call, over either protocol. One goroutine may send while another
// receives.
type messages interface {
	SendMsg(m any) error
	RecvMsg(m any) error
}

// requiresLeader reports whether the client wants its stream to end when there is no leader.
func requiresLeader(ctx context.Context) bool {
	return slices.Contains(metadata.ValueFromIncomingContext(ctx, "hasleader"), "true")
}

// openStream begins a long stream (GATE-3), which the caller must close.
func (c *call) openStream(ctx context.Context) (context.Context, *service.Stream) {
	opts := service.StreamOptions{Allowance: allowance, SurvivesCutOff: !requiresLeader(ctx)}
	if opts.SurvivesCutOff {
		c.from.Returned = nil // The client is not expected to leave.
	}
	return c.cfg.Service.OpenStream(ctx, c.from, opts)
}

// patiently repeats an idempotent request of a stream during an outage, until ctx ends. It makes
// only one attempt if the stream requires a leader.
func (c *call) patiently(ctx context.Context, attempt func() (reply, error)) (reply, error) {
	for {
		r, err := attempt()
		// Requests also pile up during an outage. A lack of memory may only pass if streams end.
		busy := errors.Is(err, errOverloaded) && !c.from.Admission.Budget.Full()
		temporary := busy || status.Code(err) == codes.Unavailable
		if !temporary || requiresLeader(ctx) || !sleep.For(ctx, retryPause) {
			return r, err
		}
	}
}

// streamError returns the error that ends a stream after err. Go clients only resume after
// UNAVAILABLE, and give up on "no leader", so they get that only if they have asked for it.
func streamError(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	if _, fromService := errors.AsType[*service.Error](err); fromService {
		err = statusOf(err)
	}
	switch _, isStatus := status.FromError(err); {
	case !isStatus:
		return status.FromContextError(err).Err()
	case errors.Is(err, errNoLeader) && !requiresLeader(ctx):
		return errTimeout
	case status.Code(err) == codes.ResourceExhausted:
		return status.Error(codes.Unavailable, "the node has no room for this stream: read it faster, or use another node")
	}
	return err
}
