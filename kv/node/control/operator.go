package control

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// Operator serves the requests of operators: membership changes, leadership transfers, node
// management, users, and the status of the placement (NODE-8).
type Operator struct {
	local
	dir    *Directory
	levels *Levels
	driver *Driver

	transfers []pendingTransfer
	handOvers []pendingHandOver
}

// Turn responds to the leadership transfers that have ended, and returns when it must be called
// again.
func (o *Operator) Turn(now env.Instant) env.Instant {
	return min(o.finishHandOvers(now), o.finishTransfers(now))
}

// Stop responds to all pending leadership transfers. The node must already count as stopped.
func (o *Operator) Stop() {
	o.finishTransfers(o.host.Now())
	o.finishHandOvers(env.Never)
}

// ChangeMembers advances the membership of an unsharded cluster towards a change, and responds at
// once whether the change is complete. It is idempotent.
func (o *Operator) ChangeMembers(req *kvpb.ChangeMembersRequest, reply func(*kvpb.ChangeMembersResponse)) {
	resp := &kvpb.ChangeMembersResponse{}
	defer reply(resp)
	r := o.replicas.Replica(raft.GroupID(req.Partition))
	if o.run.Stopped() || r == nil {
		resp.Code, resp.Message = kvpb.Code_UNAVAILABLE, o.dir.NoReplicaMessage(raft.GroupID(req.Partition))
		return
	}
	change, invalid := memberChange(req)
	if o.cfg.sharded() {
		invalid = "the members of a partition are chosen automatically: nodes are added when they join, and removed with " +
			"`holdfast cluster drain` and `remove`"
	}
	if invalid != "" {
		resp.Code, resp.Message = kvpb.Code_INVALID, invalid
		return
	}
	if change.Kind == replica.AddNode && r.Raft().Role() == raft.Leader {
		if why := o.levels.checkNewMember(r, change.Node, change.Store); why != "" {
			resp.Code, resp.Message = kvpb.Code_OVERLOADED, why
			return
		}
	}
	done, err := o.replicas.Use(r).Membership().Change(o.host.Now(), change)
	resp.Done, resp.ConfigIndex = done, r.Raft().ConfigIndex()
	switch {
	case err == nil:
		resp.Code = kvpb.Code_OK
	case errors.Is(err, raft.ErrNotLeader):
		resp.Code = kvpb.Code_NOT_LEADER
		resp.LeaderNode, resp.LeaderAddress, resp.Message = o.dir.LeaderHint(r)
	case errors.Is(err, replica.ErrRejected):
		resp.Code, resp.Message = kvpb.Code_INVALID, err.Error()
	default:
		resp.Code, resp.Message = kvpb.Code_OVERLOADED, err.Error()
	}
}

// memberChange converts a request. If the request is invalid, the second result explains why.
func memberChange(req *kvpb.ChangeMembersRequest) (ch replica.Change, invalid string) {
	var node uint64
	switch c := req.Change.(type) {
	case *kvpb.ChangeMembersRequest_Add:
		node = c.Add.Node
		ch = replica.Change{
			Kind: replica.AddNode, Address: c.Add.Address, Store: c.Add.Store, Learner: c.Add.AsLearner,
			Priority: uint8(min(c.Add.Priority, 255)),
		}
	case *kvpb.ChangeMembersRequest_Remove:
		node, ch.Kind = c.Remove.Node, replica.RemoveNode
	case *kvpb.ChangeMembersRequest_Promote:
		node, ch.Kind = c.Promote.Node, replica.PromoteNode
	case *kvpb.ChangeMembersRequest_Demote:
		node, ch.Kind = c.Demote.Node, replica.DemoteNode
	case *kvpb.ChangeMembersRequest_SetPriority:
		node, ch.Kind, ch.Priority = c.SetPriority.Node, replica.SetPriority, uint8(min(c.SetPriority.Priority, 255))
	default:
		return ch, "the request does not specify a change"
	}
	ch.Node = env.NodeID(node)
	if node == 0 || node > MaxNodeID {
		return ch, fmt.Sprintf("invalid node id %d: it must be 1 to %d", node, uint64(MaxNodeID))
	}
	return ch, ""
}
