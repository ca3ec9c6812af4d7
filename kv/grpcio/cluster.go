package grpcio

import (
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// operationTimeout bounds operators' calls that come without a shorter deadline.
const operationTimeout = 10 * time.Second

// Cluster is the operators' service. Every call but Status and Recent reports its outcome in the
// response. Clients follow the hint of NOT_LEADER themselves.
type Cluster struct {
	kvpb.UnimplementedClusterServer
	loop    Loop
	backend Backend
}

var _ kvpb.ClusterServer = (*Cluster)(nil)

// NewCluster returns the service. It supports what the backend implements of Operator, Placer,
// Upgrader, UserManager, Recorder and UsageReporter.
func NewCluster(loop Loop, backend Backend) *Cluster {
	return &Cluster{loop: loop, backend: backend}
}

// UsageReporter is implemented by a Backend that measures its keys and its disk.
type UsageReporter interface {
	// AddUsage adds the requested measurements to a status. It is called from any goroutine, and
	// may wait briefly.
	AddUsage(ctx context.Context, req *kvpb.StatusRequest, status *kvpb.NodeStatus)
}

// Status implements the Cluster service.
func (c *Cluster) Status(ctx context.Context, req *kvpb.StatusRequest) (*kvpb.NodeStatus, error) {
	s, err := callOnLoop(ctx, c.loop, func(reply func(*kvpb.NodeStatus)) { reply(c.backend.Status()) })
	if err != nil {
		return nil, err
	}
	if backend, ok := c.backend.(UsageReporter); ok {
		backend.AddUsage(ctx, req, s)
	}
	return withValidUTF8(s), nil
}

// ChangeMembers implements the Cluster service.
func (c *Cluster) ChangeMembers(ctx context.Context, req *kvpb.ChangeMembersRequest) (*kvpb.ChangeMembersResponse, error) {
	return operate(ctx, c, req, Operator.ChangeMembers), nil
}

// TransferLeader implements the Cluster service.
func (c *Cluster) TransferLeader(ctx context.Context, req *kvpb.TransferLeaderRequest) (*kvpb.TransferLeaderResponse, error) {
	return operate(ctx, c, req, Operator.TransferLeader), nil
}

// ManageNode implements the Cluster service.
func (c *Cluster) ManageNode(ctx context.Context, req *kvpb.ManageNodeRequest) (*kvpb.ManageNodeResponse, error) {
	return operate(ctx, c, req, Placer.ManageNode), nil
}

// SetReplicas implements the Cluster service.
func (c *Cluster) SetReplicas(ctx context.Context, req *kvpb.SetReplicasRequest) (*kvpb.ManageNodeResponse, error) {
	return operate(ctx, c, req, Placer.SetReplicas), nil
}

// Placement implements the Cluster service.
func (c *Cluster) Placement(ctx context.Context, req *kvpb.PlacementRequest) (*kvpb.PlacementResponse, error) {
	return operate(ctx, c, req, Placer.Placement), nil
}

// Upgrade implements the Cluster service.
func (c *Cluster) Upgrade(ctx context.Context, req *kvpb.UpgradeRequest) (*kvpb.UpgradeResponse, error) {
	return operate(ctx, c, req, Upgrader.Upgrade), nil
}

// Recent implements the Cluster service. It does not wait for the loop.
func (c *Cluster) Recent(ctx context.Context, req *kvpb.RecentRequest) (*kvpb.RecentResponse, error) {
	if backend, ok := c.backend.(Recorder); ok {
		return backend.Recent(), nil
	}
	return c.UnimplementedClusterServer.Recent(ctx, req)
}

// operate passes a request to the backend, if the backend implements B. It returns the backend's
// response, or a response that says why there is none.
func operate[B, Q any, R proto.Message](ctx context.Context, c *Cluster, req Q, do func(B, Q, func(R))) R {
	backend, ok := c.backend.(B)
	if !ok {
		return errorResponse[R](kvpb.Code_UNAVAILABLE, "not supported: the members of this node's cluster are fixed")
	}
	if call := authenticatedCall(ctx); call != nil {
		switch err := call.Reconfirm(); {
		case auth.IsTemporary(err):
			return errorResponse[R](kvpb.Code_UNAVAILABLE, err.Error())
		case err != nil:
			return errorResponse[R](kvpb.Code_INVALID, err.Error())
		}
	}
	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	resp, err := callOnLoop(ctx, c.loop, func(reply func(R)) { do(backend, req, reply) })
	switch {
	case err == nil:
		return withValidUTF8(resp)
	case errors.Is(err, errStopping):
		return errorResponse[R](kvpb.Code_UNAVAILABLE, "the node is stopping")
	}
	return errorResponse[R](kvpb.Code_OUTCOME_UNKNOWN, "no answer in time: check the status, or repeat the request, which is safe")
}

// errorResponse returns a response with only a code and a message, fields that all responses of the
// Cluster service have.
func errorResponse[R proto.Message](code kvpb.Code, why string) R {
	var none R
	resp := none.ProtoReflect().New()
	fields := resp.Descriptor().Fields()
	resp.Set(fields.ByName("code"), protoreflect.ValueOfEnum(code.Number()))
	resp.Set(fields.ByName("message"), protoreflect.ValueOfString(why))
	return resp.Interface().(R)
}
