package grpcio

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// errStopping ends calls when the node stops.
var errStopping = status.Error(codes.Unavailable, "the node is stopping")

// Loop is the event loop of the node; *osio.Loop implements it.
type Loop interface {
	// Post queues fn to be called on the loop. It may be called from any goroutine. It returns
	// false if the loop is closed, in which case fn is never called.
	Post(fn func()) bool
	// AtTurnEnd schedules fn for the end of the current turn. It must be called on the loop.
	AtTurnEnd(fn func())
}

// callOnLoop calls do on the loop, and returns the value that do passes to reply. The error is
// errStopping, or the gRPC error for the end of ctx.
func callOnLoop[R any](ctx context.Context, loop Loop, do func(reply func(R))) (result R, err error) {
	replies := make(chan R, 1)
	if !loop.Post(func() { do(func(r R) { replies <- r }) }) {
		return result, errStopping
	}
	select {
	case result = <-replies:
		return result, nil
	case <-ctx.Done():
		return result, status.FromContextError(ctx.Err()).Err()
	}
}

// Backend is the node; *node.Node implements it. The methods of this and the following interfaces
// are called on the loop. They reply on the loop, exactly once, possibly before they return.
type Backend interface {
	// Request executes a request. The response carries the request's ID. A response with Watching
	// set is followed by another response.
	Request(req *kvpb.Request, reply func(*kvpb.Response))
	// Status returns the node's status.
	Status() *kvpb.NodeStatus
}

// Operator is implemented by a Backend that lets operators change its members and its leader.
type Operator interface {
	// ChangeMembers takes one step towards the requested change and reports whether it is done. It
	// is idempotent.
	ChangeMembers(req *kvpb.ChangeMembersRequest, reply func(*kvpb.ChangeMembersResponse))
	// TransferLeader transfers leadership, and replies when that succeeded or was abandoned, within
	// about an election timeout.
	TransferLeader(req *kvpb.TransferLeaderRequest, reply func(*kvpb.TransferLeaderResponse))
}

// Upgrader is implemented by a Backend whose cluster has feature levels.
type Upgrader interface {
	Upgrade(req *kvpb.UpgradeRequest, reply func(*kvpb.UpgradeResponse))
}

// UserManager is implemented by a Backend that stores users and their permissions.
type UserManager interface {
	// Access reads or changes the list of users. key is random, and is used for users.Change.Key.
	Access(req *kvpb.AccessRequest, key string, reply func(*kvpb.AccessResponse))
}

// Recorder is implemented by a Backend that keeps samples of its metrics.
type Recorder interface {
	// Recent returns the samples of the last hour. It is called from any goroutine.
	Recent() *kvpb.RecentResponse
}

// Placer is implemented by a Backend whose cluster places partitions on its nodes.
type Placer interface {
	// ManageNode changes the target state of a node, and replies when that is recorded. It is
	// idempotent.
	ManageNode(req *kvpb.ManageNodeRequest, reply func(*kvpb.ManageNodeResponse))
	// SetReplicas changes the number of replicas, and replies when that is recorded. It is
	// idempotent.
	SetReplicas(req *kvpb.SetReplicasRequest, reply func(*kvpb.ManageNodeResponse))
	// Placement reports where partitions are and where they should be.
	Placement(req *kvpb.PlacementRequest, reply func(*kvpb.PlacementResponse))
}
