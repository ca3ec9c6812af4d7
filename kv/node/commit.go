package node

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
)

// groupCommit collects what must become durable while the log writes the previous batch (NODE-1).
// It is also the job that writes.
type groupCommit struct {
	node    *Node
	writing bool
	// gathering is filled on the loop; written belongs to the job while writing is set.
	gathering, written commitBatch
	err                error
}

type commitBatch struct {
	// records are encoded into wal by the job, so that large entries are not copied on the loop.
	records []record
	wal     *wal.Batch
	// waiters are notified when the batch is durable.
	waiters []waiter
}

// record is a Persist of a replica, or its tombstone.
type record struct {
	group     raft.GroupID
	replica   raft.ReplicaID
	persist   raft.Persist
	destroyed bool
}

// add writes a Persist with the batch. Its entries and configuration are immutable (raft.Output).
func (b *commitBatch) add(g raft.GroupID, id raft.ReplicaID, p raft.Persist) {
	b.records = append(b.records, record{group: g, replica: id, persist: p})
}

// encode fills the log's batch.
func (b *commitBatch) encode() {
	for i := range b.records {
		r := &b.records[i]
		if r.destroyed {
			b.wal.AddTombstone(r.group, r.replica)
		} else {
			b.wal.Add(r.group, r.replica, &r.persist)
		}
	}
}

// reset empties a batch that was written.
func (b *commitBatch) reset() {
	clear(b.records)
	clear(b.waiters)
	b.records, b.waiters = b.records[:0], b.waiters[:0]
	b.wal.Reset()
}

// waiter is a replica that waits for Persist.Seq, or a function to call.
type waiter struct {
	replica *replica.Replica
	seq     uint64
	do      func()
}

// onDurable calls do when the next batch is durable.
func (c *groupCommit) onDurable(do func()) {
	c.gathering.waiters = append(c.gathering.waiters, waiter{do: do})
}

func (c *groupCommit) init(n *Node) {
	c.node = n
	c.gathering.wal = wal.NewBatch()
	c.written.wal = wal.NewBatch()
}

// Persist implements replica.Node. It ignores replicas that were replaced: none of their records
// may follow their successor in the log (NODE-6).
func (n *Node) Persist(r *replica.Replica, p raft.Persist) {
	if r.Stopped() || n.Replica(r.Group()) != r {
		return
	}
	b := &n.commit.gathering
	b.add(r.Group(), r.ID(), p)
	for i := range b.waiters {
		if b.waiters[i].replica == r {
			b.waiters[i].seq = p.Seq
			return
		}
	}
	b.waiters = append(b.waiters, waiter{replica: r, seq: p.Seq})
}

// start writes the next batch, if the log is idle.
func (c *groupCommit) start() {
	if c.writing || len(c.gathering.waiters) == 0 {
		return
	}
	c.writing = true
	c.gathering, c.written = c.written, c.gathering
	c.node.host.Submit(env.LaneWAL, c)
}

// Run writes the batch, off the loop.
func (c *groupCommit) Run() {
	c.written.encode()
	c.err = c.node.deps.Log.Commit(c.written.wal)
}

// Done reports the batch as durable. Nothing else does, so no replica acknowledges what is not.
func (c *groupCommit) Done() {
	c.writing = false
	if c.err != nil {
		c.node.Fail(fmt.Errorf("writing the log: %w; the node stops serving, since it must not acknowledge what is not "+
			"durable: check the disk, then restart the node", c.err))
		return
	}
	if c.node.stopped {
		return
	}
	c.node.observeWritten(&c.written)
	for _, h := range c.written.waiters {
		if h.do != nil {
			h.do()
			continue
		}
		c.node.use(h.replica).Persisted(h.seq)
	}
	c.written.reset()
	if c.node.stopped {
		return
	}
	if c.node.deps.Log.Prunable() {
		c.writing = true
		c.node.host.Submit(env.LaneWAL, (*prune)(c))
	}
}

// prune deletes log segments that no group needs. It counts as a write (NODE-1).
type prune groupCommit

// Run implements env.Job.
func (p *prune) Run() { p.err = p.node.deps.Log.Prune() }

// Done implements env.Job.
func (p *prune) Done() {
	p.writing = false
	if p.err != nil {
		p.node.Fail(fmt.Errorf("deleting log segments: %w; the node stops serving", p.err))
	}
}
