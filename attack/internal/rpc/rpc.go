package rpc

import (
	"context"
	"strings"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Etcd is the kind of an operation on etcd's API whose Op.Custom is a Request.
const Etcd driver.Kind = "etcd"

// Request is an operation that makes its own calls.
type Request interface {
	// Perform returns the value for Result.Custom. The driver classifies the errors of gRPC.
	Perform(ctx context.Context, conn grpc.ClientConnInterface) (any, error)
}

// MissingLease and FutureRevision make a request invalid. No run reaches that revision, and no
// server is known to choose that ID.
const MissingLease, FutureRevision = 0x6e6f6c65617365, 1 << 50

// failures has the errors of requests that do not fit the state of the keys. etcd checks for them
// before it changes anything.
var failures = map[string]etcdpb.Failure{
	"etcdserver: key not found":                                etcdpb.Failure_KEY_NOT_FOUND,
	"etcdserver: duplicate key given in txn request":           etcdpb.Failure_DUPLICATE_KEY,
	"etcdserver: requested lease not found":                    etcdpb.Failure_LEASE_NOT_FOUND,
	"etcdserver: mvcc: required revision has been compacted":   etcdpb.Failure_COMPACTED,
	"etcdserver: mvcc: required revision is a future revision": etcdpb.Failure_FUTURE_REVISION,
}

// FailureOf returns the failure with which the text of an error ends, or Failure_SUCCESS. etcd's
// clients also know its errors by their texts.
func FailureOf(text string) etcdpb.Failure {
	for suffix, failure := range failures {
		if strings.HasSuffix(text, suffix) {
			return failure
		}
	}
	return etcdpb.Failure_SUCCESS
}
