package control

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	// MaxTransfers limits the pending leadership transfers of operators (NODE-8).
	MaxTransfers = 64
	// TransferTimeouts is the number of election timeouts that a leadership transfer may take. They
	// are longer on slow machines (raft.Raft.ResponseTimeout).
	TransferTimeouts = 4
)

// pendingTransfer is an operator's request for another leader.
type pendingTransfer struct {
	replica *replica.Replica
	// to is the requested leader, or 0 if any other node will do.
	to       env.NodeID
	reply    func(*kvpb.TransferLeaderResponse)
	deadline env.Instant
}

// TransferLeader transfers the leadership of a group. It responds when there is a new leader, or
// when the transfer has failed.
func (o *Operator) TransferLeader(req *kvpb.TransferLeaderRequest, reply func(*kvpb.TransferLeaderResponse)) {
	r := o.replicas.Replica(raft.GroupID(req.Partition))
	if o.run.Stopped() || r == nil {
		reply(&kvpb.TransferLeaderResponse{Code: kvpb.Code_UNAVAILABLE, Message: o.dir.NoReplicaMessage(raft.GroupID(req.Partition))})
		return
	}
	now := o.host.Now()
	if r.Raft().Role() == raft.Leader && req.ToNode == uint64(o.cfg.ID) {
		reply(&kvpb.TransferLeaderResponse{Code: kvpb.Code_OK, LeaderNode: req.ToNode, LeaderAddress: o.dir.AddressOf(o.cfg.ID)})
		return
	}
	if len(o.transfers) >= MaxTransfers {
		reply(&kvpb.TransferLeaderResponse{Code: kvpb.Code_OVERLOADED, Message: "too many pending leadership transfers: try again"})
		return
	}
	resp := &kvpb.TransferLeaderResponse{LeaderNode: r.Raft().Leader().Node()}
	switch err := o.replicas.Use(r).Membership().TransferLeadership(now, env.NodeID(req.ToNode)); {
	case err == nil:
		deadline := now.Add(TransferTimeouts * r.Raft().ResponseTimeout())
		o.transfers = append(o.transfers, pendingTransfer{replica: r, to: env.NodeID(req.ToNode), reply: reply, deadline: deadline})
		return
	case errors.Is(err, raft.ErrNotLeader):
		resp.Code = kvpb.Code_NOT_LEADER
		resp.LeaderNode, resp.LeaderAddress, resp.Message = o.dir.LeaderHint(r)
	case errors.Is(err, raft.ErrTransferring):
		resp.Code, resp.Message = kvpb.Code_OVERLOADED, err.Error()
	default:
		resp.Code, resp.Message = kvpb.Code_INVALID, err.Error()
	}
	reply(resp)
}

// finishTransfers responds to the transfers that have completed or failed. It returns the earliest
// deadline of the others.
func (o *Operator) finishTransfers(now env.Instant) env.Instant {
	next := env.Never
	if len(o.transfers) == 0 {
		return next
	}
	remaining := o.transfers[:0]
	for _, t := range o.transfers {
		core := t.replica.Raft()
		leader := core.Leader()
		switch {
		case core.Role() != raft.Leader && leader != 0:
			id := env.NodeID(leader.Node())
			resp := &kvpb.TransferLeaderResponse{Code: kvpb.Code_OK, LeaderNode: uint64(id), LeaderAddress: o.dir.AddressOf(id)}
			if t.to != 0 && t.to != id {
				resp.Code, resp.Message = kvpb.Code_UNAVAILABLE, fmt.Sprintf("node %d became leader instead: try again", id)
			}
			t.reply(resp)
		case core.Role() == raft.Leader && core.Transferring() == 0, now >= t.deadline, o.run.Stopped(), t.replica.Stopped():
			t.reply(&kvpb.TransferLeaderResponse{
				Code: kvpb.Code_UNAVAILABLE, Message: "the leadership transfer failed: the other node was not elected in time; try again",
			})
		default:
			remaining = append(remaining, t)
			next = min(next, t.deadline)
		}
	}
	clear(o.transfers[len(remaining):])
	o.transfers = remaining
	return next
}

// pendingHandOver is a call of HandOver that waits for the node to lose all its leaderships.
type pendingHandOver struct {
	done     func()
	deadline env.Instant
}

// HandOver transfers all leaderships of this node. It calls done when the node leads no group, or
// after TransferTimeouts election timeouts.
func (o *Operator) HandOver(done func()) {
	now := o.host.Now()
	waiting := false
	timeout := o.cfg.ElectionTimeout
	for r := range o.replicas.All() {
		waiting = o.replicas.Use(r).Membership().HandOver(now) || waiting
		timeout = max(timeout, r.Raft().ResponseTimeout())
	}
	if o.run.Stopped() || !waiting {
		done()
		return
	}
	o.handOvers = append(o.handOvers, pendingHandOver{done: done, deadline: now.Add(TransferTimeouts * timeout)})
}

// finishHandOvers calls done for the hand-overs that have completed or timed out. It returns the
// earliest deadline of the others.
func (o *Operator) finishHandOvers(now env.Instant) env.Instant {
	next := env.Never
	if len(o.handOvers) == 0 {
		return next
	}
	leads := false
	for r := range o.replicas.All() {
		leads = leads || r.Raft().Role() == raft.Leader
	}
	remaining := o.handOvers[:0]
	for _, h := range o.handOvers {
		if leads && now < h.deadline {
			remaining = append(remaining, h)
			next = min(next, h.deadline)
			continue
		}
		h.done()
	}
	clear(o.handOvers[len(remaining):])
	o.handOvers = remaining
	return next
}
