package rpc

import (
	"context"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/attack/driver"
)

// Etcd is the kind of an operation on etcd's API whose Op.Custom is a Request.
const Etcd driver.Kind = "etcd"

// Request is an operation that makes its own calls.
type Request interface {
	// Perform returns the value for Result.Custom. The driver classifies the errors of gRPC.
	Perform(ctx context.Context, conn grpc.ClientConnInterface) (any, error)
}
