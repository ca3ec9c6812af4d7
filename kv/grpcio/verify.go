package grpcio

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Scrubber is implemented by a Backend that verifies its files.
type Scrubber interface {
	// Scrub waits for a new pass. It is called from any goroutine, and fails only if ctx ends or
	// the node stops.
	Scrub(ctx context.Context) (*kvpb.ScrubStatus, error)
}

// Digester is implemented by a Backend whose replicas can be compared. Digest is called on the
// loop.
type Digester interface {
	Digest(req *kvpb.DigestRequest, reply func(*kvpb.DigestResponse))
}

// Scrub implements the Cluster service.
func (c *Cluster) Scrub(ctx context.Context, req *kvpb.ScrubRequest) (*kvpb.ScrubStatus, error) {
	backend, ok := c.backend.(Scrubber)
	if !ok {
		return c.UnimplementedClusterServer.Scrub(ctx, req)
	}
	s, err := backend.Scrub(ctx)
	switch {
	case ctx.Err() != nil:
		return nil, status.FromContextError(ctx.Err()).Err()
	case err != nil:
		return nil, status.Error(codes.Unavailable, "the node is stopping")
	}
	return s, nil
}

// Digest implements the Cluster service.
func (c *Cluster) Digest(ctx context.Context, req *kvpb.DigestRequest) (*kvpb.DigestResponse, error) {
	return operate(ctx, c, req, Digester.Digest), nil
}
