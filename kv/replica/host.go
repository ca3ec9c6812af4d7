package replica

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/raft"
)

// Drop is why a write or read ended without a result.
type Drop uint8

const (
	// NotLeader: not applied; another replica may lead.
	NotLeader Drop = iota + 1
	// Overloaded: not applied; a limit was reached.
	Overloaded
	// Unknown: the write was appended and may still be applied.
	Unknown
	// Stopped: not applied; the replica has stopped.
	Stopped
	// BarrierLifted: writes were not held back all the time.
	BarrierLifted
	// Locked: not applied; a transaction holds a key.
	Locked
)

// Writer waits for the result of a write.
type Writer interface {
	// Written returns the state machine's result.
	Written(res *machine.Result)
	// WriteDropped reports that there is none.
	WriteDropped(why Drop)
}

// Reader waits for a read.
type Reader interface {
	// Read reads from the state machine, off the event loop, keeps the result, and returns its
	// size, or Blocked.
	Read(m *machine.Machine) int
	// ReadDone reports that Read was called at this applied index.
	ReadDone(index uint64)
	// ReadDropped reports that it was not.
	ReadDropped(why Drop)
}

// Node is the replica's node.
type Node interface {
	// Send sends a message to the replica's peer m.To.
	Send(m *raft.Message)
	// SendHash sends a peer this replica's state hash at index.
	SendHash(to raft.ReplicaID, r *Replica, index, hash uint64)
	// SendChunk and SendAck send messages of a snapshot transfer.
	SendChunk(c *transfer.Chunk)
	SendAck(a *transfer.Ack)
	// ConfigChanged reports a change of Raft().Configuration().
	ConfigChanged(r *Replica)
	// Persist adds to the next write of the shared log. The node reports its completion with
	// Replica.Persisted.
	Persist(r *Replica, p raft.Persist)
	// Submit runs a job of the replica off the event loop. After its Done the replica gets a turn.
	Submit(r *Replica, lane env.Lane, job env.Job)
	// Fail stops the node: it can no longer keep its guarantees.
	Fail(err error)
}

// LogReader reads entries that the core does not have in memory.
type LogReader interface {
	ReadEntries(g raft.GroupID, lo, hi uint64, maxBytes int) ([]raft.Entry, error)
}
