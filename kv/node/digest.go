package node

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/raft"
)

// Digest has all replicas of a group that this node leads compute a digest at the end of its log.
//
// The order travels on the channel of the entries, and so arrives before any later entry. No
// replica can have passed the index by then, and nothing has to pause. If the order is lost, or the
// leader changes, the replica's status shows no digest for the index.
func (n *Node) Digest(req *kvpb.DigestRequest, reply func(*kvpb.DigestResponse)) {
	r := n.groups.Replica(raft.GroupID(req.Partition))
	if n.run.stopped || r == nil || r.Stopped() || r.Raft().Role() != raft.Leader {
		reply(&kvpb.DigestResponse{Code: kvpb.Code_NOT_LEADER, Message: fmt.Sprintf("node %d does not lead partition %d", n.cfg.ID, req.Partition)})
		return
	}
	order := envelope.DigestOrder{Group: r.Group(), Index: r.Raft().LastIndex()}
	n.groups.Use(r).Digester().Start(order.Index)
	for _, m := range r.Raft().Configuration().Members {
		if to := env.NodeID(m.Node()); to != n.cfg.ID {
			n.host.Send(to, env.ChannelLog, envelope.AppendDigestOrder(nil, order))
		}
	}
	reply(&kvpb.DigestResponse{Code: kvpb.Code_OK, Index: order.Index})
}

// receiveDigestOrder passes on the order of a group's leader.
func (n *Node) receiveDigestOrder(_ env.Instant, from env.NodeID, payload []byte) bool {
	m, err := envelope.Decode(payload)
	if err != nil || m.Digest.Group == 0 {
		return false
	}
	r := n.groups.Replica(m.Digest.Group)
	if r == nil || env.NodeID(r.Raft().Leader().Node()) != from {
		return false
	}
	n.groups.Use(r).Digester().Start(m.Digest.Index)
	return true
}
