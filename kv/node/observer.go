package node

import (
	"github.com/holdfastdb/holdfast/kv/node/front"
	"github.com/holdfastdb/holdfast/raft"
)

// Observer lets the simulation check a node against the specification
// (docs/internals/verification.md). It is called on the event loop, and must not call the node.
type Observer interface {
	// Raft returns the observer for the Raft core of a replica that is starting, or nil.
	Raft(group raft.GroupID, id raft.ReplicaID) raft.Observer
	// Written is called for each record of a replica that the log has made durable, in order, and
	// before the replica learns of it.
	Written(group raft.GroupID, id raft.ReplicaID, p *raft.Persist)
	// Transactions returns the observer for two-phase commit, or nil.
	Transactions() TxnObserver
}

// TxnObserver is notified of everything on a node that concerns two-phase commit.
type TxnObserver = front.TxnObserver
