package node

import (
	"github.com/holdfastdb/holdfast/kv/machine"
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
	// Machines returns the observer for the state machines, or nil.
	Machines() machine.Observer
	// Requests returns the observer for transactions and reads, or nil.
	Requests() RequestObserver
}

// RequestObserver is notified of the steps that a node takes for transactions and reads.
type RequestObserver = front.Observer
