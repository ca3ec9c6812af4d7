package replica

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/raft"
)

// Node is what a replica needs from the node that hosts it.
type Node interface {
	// Send sends a Raft message to the peer m.To.
	Send(m *raft.Message)
	// SendHash sends the replica's state hash at index to a peer.
	SendHash(to raft.ReplicaID, r *Replica, index, hash uint64)
	// SendChunk and SendAck send the messages of a Raft snapshot transfer.
	SendChunk(c *transfer.Chunk)
	SendAck(a *transfer.Ack)
	// ConfigChanged reports a change of Raft().Configuration().
	ConfigChanged(r *Replica)
	// Persist adds to the next write of the shared log. The node calls Replica.Persisted when that
	// write is durable.
	Persist(r *Replica, p raft.Persist)
	// Submit runs a job of the replica off the event loop. The replica gets a turn after the job's
	// Done.
	Submit(r *Replica, lane env.Lane, job env.Job)
	// Health returns the judgment of the node and its peers.
	Health() *health.Monitor
	// Fail stops the node, because it can no longer keep its guarantees.
	Fail(err error)
	// ReadFailed reports that stored data could not be read. It stops the node, unless the error is
	// damage (HEALTH-7).
	ReadFailed(err error)
}

// LogReader reads entries that the Raft core does not have in memory.
type LogReader interface {
	ReadEntries(g raft.GroupID, lo, hi uint64, maxBytes int) ([]raft.Entry, error)
}

// jobHost runs the jobs of a part, and is told if one of them fails.
type jobHost interface {
	Submit(lane env.Lane, job env.Job)
	Fail(err error)
	ReadFailed(err error)
}

// boundNode is a Node bound to one replica. It implements the host interfaces of the parts, so that
// they need no reference to the Replica.
type boundNode struct {
	Node
	replica *Replica
}

// Submit implements jobHost.
func (n *boundNode) Submit(lane env.Lane, job env.Job) { n.Node.Submit(n.replica, lane, job) }

// SendHash implements hashHost.
func (n *boundNode) SendHash(to raft.ReplicaID, index, hash uint64) {
	n.Node.SendHash(to, n.replica, index, hash)
}

// ReadFailed implements jobHost.
func (n *boundNode) ReadFailed(err error) {
	n.replica.membership.NoteUnreadable()
	n.Node.ReadFailed(err)
}

// Disown implements hashHost.
func (n *boundNode) Disown(damage error) { n.replica.disown(damage) }
