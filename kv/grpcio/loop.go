package grpcio

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// errClosing ends calls when the node stops.
var errClosing = status.Error(codes.Unavailable, "the node is stopping")

// Loop is the event loop of the node; *osio.Loop implements it.
type Loop interface {
	// Post queues fn to be called on the loop, from any goroutine. It returns false if the loop is
	// closed, and then fn is never called.
	Post(fn func()) bool
	// AtTurnEnd has fn called once at the end of the current turn. Call it only on the loop.
	AtTurnEnd(fn func())
}

// ask calls do on the loop and returns what it replies. Its error is errClosing, or the gRPC error
// for the end of ctx.
func ask[R any](ctx context.Context, loop Loop, do func(reply func(R))) (answer R, err error) {
	replies := make(chan R, 1)
	if !loop.Post(func() { do(func(r R) { replies <- r }) }) {
		return answer, errClosing
	}
	select {
	case answer = <-replies:
		return answer, nil
	case <-ctx.Done():
		return answer, status.FromContextError(ctx.Err()).Err()
	}
}

// Backend is the node; *node.Node implements it. The methods of this and the following interfaces
// are called on the loop. They reply on the loop, exactly once, possibly before they return.
type Backend interface {
	// Request executes a request. The response carries the request's id. After one with Watching it
	// replies again.
	Request(req *kvpb.Request, reply func(*kvpb.Response))
	// Status returns what the node knows about itself.
	Status() *kvpb.NodeStatus
}

// Operator is implemented by a Backend whose members and leader operators can change.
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

// UserManager is implemented by a Backend that records who may do what.
type UserManager interface {
	// Access is called like the methods of Operator. key is random, for users.Change.
	Access(req *kvpb.AccessRequest, key string, reply func(*kvpb.AccessResponse))
}

// Recorder is implemented by a Backend that keeps samples of what it measured.
type Recorder interface {
	// Recent returns those of the last hour. It is called from any goroutine.
	Recent() *kvpb.RecentResponse
}

// Placer is implemented by a Backend whose cluster places partitions on its nodes.
type Placer interface {
	// ManageNode changes the target state of a node, and replies when that is recorded. It is
	// idempotent.
	ManageNode(req *kvpb.ManageNodeRequest, reply func(*kvpb.ManageNodeResponse))
	// Placement reports where partitions are and where they should be.
	Placement(req *kvpb.PlacementRequest, reply func(*kvpb.PlacementResponse))
}
