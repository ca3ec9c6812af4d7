package node

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// Observer lets the simulation check a node against the specification (docs/verification.md). It is
// called on the event loop, and must not call the node.
type Observer interface {
	// Raft returns the observer for the core of a replica that starts, or nil.
	Raft(group raft.GroupID, id raft.ReplicaID) raft.Observer
	// Written is called for each record of a replica that the log has made durable, in order, and
	// before the replica learns of it.
	Written(group raft.GroupID, id raft.ReplicaID, p *raft.Persist)
	// Transactions returns the observer for two-phase commit.
	Transactions() TxnObserver
}

// observeWritten reports the records of a batch that is durable.
func (n *Node) observeWritten(b *commitBatch) {
	if n.deps.Observer == nil {
		return
	}
	for i := range b.records {
		if r := &b.records[i]; !r.destroyed {
			n.deps.Observer.Written(r.group, r.replica, &r.persist)
		}
	}
}

// PeekConfirmations calls confirm for each leadership that a payload of a node confirms, if it is
// an answer to a question about reads (NODE-24). It is for tools that watch the traffic.
func PeekConfirmations(from env.NodeID, payload []byte, confirm func(group raft.GroupID, by raft.ReplicaID, term uint64)) {
	if !isA(payload, kindReadAnswer) {
		return
	}
	r := canon.NewReader(payload[envelopeBytes:])
	for _, x := range decodeRounds(&r) {
		confirm(x.group, raft.MakeReplicaID(uint64(from), x.generation), x.term)
	}
}
