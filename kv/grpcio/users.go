package grpcio

import (
	"context"
	"crypto/rand"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Access implements the Cluster service.
func (c *Cluster) Access(ctx context.Context, req *kvpb.AccessRequest) (*kvpb.AccessResponse, error) {
	call := authenticatedCall(ctx)
	if err := auth.AuthorizeAccess(call, req); err != nil {
		return nil, denialStatus(err)
	}
	key := make([]byte, users.KeyBytes)
	_, _ = rand.Read(key) // it never fails
	resp := operate(ctx, c, req, func(m UserManager, req *kvpb.AccessRequest, reply func(*kvpb.AccessResponse)) {
		m.Access(req, string(key), reply)
	})
	if err := auth.RedactAccess(call, resp); err != nil {
		return nil, status.Error(codes.Internal, err.Error())
	}
	return resp, nil
}
