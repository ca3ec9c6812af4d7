package etcd

import (
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

func etcdError(code codes.Code, format string, args ...any) error {
	return status.Error(code, "etcdserver: "+fmt.Sprintf(format, args...))
}

// Clients recognize these errors by their texts, which must therefore be etcd's.
var (
	errNoLeader    = etcdError(codes.Unavailable, "no leader")
	errTimeout     = etcdError(codes.Unavailable, "request timed out")
	errStopped     = etcdError(codes.Unavailable, "server stopped")
	errOverloaded  = etcdError(codes.ResourceExhausted, "too many requests")
	errTooLarge    = etcdError(codes.InvalidArgument, "request is too large")
	errCompacted   = etcdError(codes.OutOfRange, "mvcc: required revision has been compacted")
	errNoSpace     = etcdError(codes.ResourceExhausted, "mvcc: database space exceeded")
	errDenied      = etcdError(codes.PermissionDenied, "permission denied")
	errNoUser      = etcdError(codes.InvalidArgument, "user name is empty")
	errBadToken    = etcdError(codes.Unauthenticated, "invalid auth token")
	errBadPassword = etcdError(codes.InvalidArgument, "authentication failed, invalid user ID or password")
	errNoAuth      = etcdError(codes.FailedPrecondition, "authentication is not enabled")
)

// failures has the error for each failure of a keyspace that a client can cause.
var failures = func() map[etcdpb.Failure]error {
	limits := keyspace.DefaultLimits()
	return map[etcdpb.Failure]error{
		etcdpb.Failure_EMPTY_KEY:           etcdError(codes.InvalidArgument, "key is not provided"),
		etcdpb.Failure_KEY_NOT_FOUND:       etcdError(codes.InvalidArgument, "key not found"),
		etcdpb.Failure_VALUE_PROVIDED:      etcdError(codes.InvalidArgument, "value is provided"),
		etcdpb.Failure_LEASE_PROVIDED:      etcdError(codes.InvalidArgument, "lease is provided"),
		etcdpb.Failure_TOO_MANY_OPS:        etcdError(codes.InvalidArgument, "too many operations in txn request"),
		etcdpb.Failure_DUPLICATE_KEY:       etcdError(codes.InvalidArgument, "duplicate key given in txn request"),
		etcdpb.Failure_INVALID_SORT:        etcdError(codes.InvalidArgument, "invalid sort option"),
		etcdpb.Failure_COMPACTED:           errCompacted,
		etcdpb.Failure_FUTURE_REVISION:     etcdError(codes.OutOfRange, "mvcc: required revision is a future revision"),
		etcdpb.Failure_LEASE_NOT_FOUND:     etcdError(codes.NotFound, "requested lease not found"),
		etcdpb.Failure_LEASE_EXISTS:        etcdError(codes.FailedPrecondition, "lease already exists"),
		etcdpb.Failure_LEASE_TTL_TOO_LARGE: etcdError(codes.OutOfRange, "too large lease TTL"),
		etcdpb.Failure_REQUEST_TOO_LARGE:   errTooLarge,
		etcdpb.Failure_QUOTA_EXCEEDED:      errNoSpace,

		// etcd has no such limits.
		etcdpb.Failure_KEY_TOO_LONG: etcdError(codes.InvalidArgument, "key is too long: the limit is %d bytes", keyspace.MaxKey),
		etcdpb.Failure_TOO_MANY_KEYS: etcdError(codes.InvalidArgument,
			"a request may delete %d keys and examine %d: split the range, or compact the history if many of its keys were deleted", limits.Deleted, limits.Examined),
		etcdpb.Failure_RESULT_TOO_LARGE: etcdError(codes.InvalidArgument,
			"a transaction or a deletion may read %d MiB: split the range, or read it outside the transaction", limits.Result>>20),
		etcdpb.Failure_LEASE_FULL: etcdError(codes.FailedPrecondition,
			"a lease may have %d keys, of %d MiB together: use another lease", limits.Deleted, limits.Result>>20),
		etcdpb.Failure_TOO_MANY_LEASES: etcdError(codes.ResourceExhausted, "a keyspace may have %d leases: share them between keys", limits.Leases),
		etcdpb.Failure_TOO_MANY_KEYSPACES: etcdError(codes.ResourceExhausted,
			"the partition of this keyspace already has %d keyspaces: use another name", limits.Keyspaces),
		etcdpb.Failure_LOADING: etcdError(codes.Unavailable, "the keyspace is being imported or restored: wait, or repeat the command if it was interrupted"),
	}
}()

// failureError returns the error for a failure, or nil for SUCCESS.
func failureError(f etcdpb.Failure) error {
	if err := failures[f]; err != nil || f == etcdpb.Failure_SUCCESS {
		return err
	}
	return etcdError(codes.InvalidArgument, "the keyspace has rejected the request: %s", f)
}

// statusOf returns the error for a call that package service could not execute (GATE-2).
func statusOf(err error) error {
	failure := service.Classify(err, nil)
	switch {
	case errors.Is(err, service.ErrStopping):
		return errStopped
	case failure.Reason == kvpb.Reason_NO_SPACE:
		return errNoSpace
	case failure.Reason == kvpb.Reason_FEATURE_LEVEL_TOO_LOW, failure.Reason == kvpb.Reason_UNSUPPORTED_REQUEST:
		return etcdError(codes.FailedPrecondition, "etcd's API needs feature level %d: upgrade all nodes, and run `holdfast cluster upgrade`", feature.LevelKeyspaces)
	}
	switch failure.Code {
	case service.Unknown:
		return errTimeout
	case service.Unavailable:
		return errNoLeader
	case service.Overloaded:
		return errOverloaded
	case service.Denied:
		return errDenied
	case service.Unauthenticated:
		return errBadToken
	default:
		return etcdError(codes.Internal, "%s", strings.ToValidUTF8(failure.Message, "\uFFFD"))
	}
}

// intakeStatus returns the error for a message that package intake has rejected.
func intakeStatus(rejection *kvpb.Response) error {
	switch {
	case rejection.Code != kvpb.Code_INVALID:
		return errOverloaded
	case rejection.Reason == kvpb.Reason_MALFORMED_MESSAGE:
		return etcdError(codes.InvalidArgument, "%s", rejection.Message)
	}
	return errTooLarge
}
