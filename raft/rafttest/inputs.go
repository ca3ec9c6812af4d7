package rafttest

import (
	"math"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/raft"
)

// up returns the named replicas that are up; none means all.
func (c *Cluster) up(ids []raft.ReplicaID) []*replica {
	var up []*replica
	for _, p := range c.replicas {
		if p.core != nil && (len(ids) == 0 || slices.Contains(ids, p.id)) {
			up = append(up, p)
		}
	}
	return up
}

// TickTo advances the time. The named replicas (none means all) tick when they are due, the others
// with their next input.
func (c *Cluster) TickTo(to time.Duration, ids ...raft.ReplicaID) {
	defer func() { c.now = max(c.now, to) }()
	for range maxRounds {
		var next *replica
		for _, p := range c.up(ids) {
			if p.core.Deadline() <= to && (next == nil || p.core.Deadline() < next.core.Deadline()) {
				next = p
			}
		}
		if next == nil || c.err != nil {
			return
		}
		c.now = max(c.now, next.core.Deadline())
		next.core.Tick(c.now)
		c.settle(next)
	}
	c.violate("replicas need ticks without end at %v", c.now)
}

// Tick advances the time to the deadline of one replica, and only that one ticks.
func (c *Cluster) Tick(id raft.ReplicaID) {
	p := c.running(id)
	c.now = max(c.now, p.core.Deadline())
	p.core.Tick(c.now)
	c.settle(p)
}

// Propose appends payloads on the replica. It returns the index of the first.
func (c *Cluster) Propose(id raft.ReplicaID, payloads ...string) (uint64, error) {
	p := c.running(id)
	data := make([][]byte, len(payloads))
	for i, s := range payloads {
		data[i] = []byte(s)
	}
	first, _, err := p.core.Propose(c.now, data)
	if err != nil {
		return 0, err
	}
	c.settle(p)
	return first, nil
}

// Read requests grants from the replica, all at once.
func (c *Cluster) Read(id raft.ReplicaID, reads ...uint64) {
	p := c.running(id)
	for _, read := range reads {
		c.auditRead(read)
		p.core.Read(c.now, read)
	}
	c.settle(p)
}

// Transfer transfers the leadership to another replica; to = 0 picks the best.
func (c *Cluster) Transfer(id, to raft.ReplicaID) error {
	p := c.running(id)
	err := p.core.Transfer(c.now, to)
	c.settle(p)
	return err
}

// Wake ends the replica's quiescence, as the shell does after the loss of a node.
func (c *Cluster) Wake(id raft.ReplicaID) {
	p := c.running(id)
	p.core.Wake(c.now)
	c.settle(p)
}

// Suspect tells the replica that the process of its leader has probably ended, as the shell does
// when the leader's address refuses connections.
func (c *Cluster) Suspect(id raft.ReplicaID) {
	p := c.running(id)
	p.core.SuspectLeader(c.now, c.now)
	c.settle(p)
}

// SetDisk sets whether the replica's writes complete at once, or only by Persist.
func (c *Cluster) SetDisk(manual bool, ids ...raft.ReplicaID) {
	for _, p := range c.replicas {
		if len(ids) == 0 || slices.Contains(ids, p.id) {
			p.manual = manual
		}
	}
}

// Persist completes the replica's writes up to seq, all if seq is 0. It reports whether there were
// any.
func (c *Cluster) Persist(id raft.ReplicaID, seq uint64) bool {
	p := c.running(id)
	n := 0
	for n < len(p.pending) && (seq == 0 || p.pending[n].Seq <= seq) {
		n++
	}
	if n == 0 {
		return false
	}
	seq = p.pending[n-1].Seq
	c.say("%v completes #%d", name(id), seq)
	c.complete(p, seq)
	c.settle(p)
	return true
}

// Crash stops a replica. Incomplete writes are lost; what was applied counts as durable in the
// state machine; messages to it stay in flight.
func (c *Cluster) Crash(id raft.ReplicaID) {
	p := c.running(id)
	p.disk.Applied = p.core.Applied()
	p.core, p.pending, p.fetches, p.sendings = nil, nil, nil, nil
}

// Restart starts a replica from its disk, with at most tail entries in memory.
func (c *Cluster) Restart(id raft.ReplicaID, tail int) error {
	return c.start(c.replica(id), tail)
}

// Reset replaces the replica's disk and restarts it, for scripts that start in the middle. Its
// earlier votes and acknowledgements are void, so SkipSpecification must come first.
func (c *Cluster) Reset(id raft.ReplicaID, d Disk) error {
	if c.Checked() {
		return errChecked
	}
	p := c.replica(id)
	p.disk = d
	return c.start(p, math.MaxInt)
}

// Fetch answers the replica's oldest request for entries from its disk, or fails it. It reports
// whether there was one.
func (c *Cluster) Fetch(id raft.ReplicaID, fail bool) bool {
	p := c.running(id)
	if len(p.fetches) == 0 {
		return false
	}
	f := p.fetches[0]
	p.fetches = p.fetches[1:]
	var entries []raft.Entry
	if d := &p.disk; !fail && f.Lo > d.Mark.Index && f.Hi <= d.last() {
		size := 0
		for _, e := range d.Entries[f.Lo-1-d.Mark.Index : f.Hi-d.Mark.Index] {
			size += e.Size()
			if len(entries) > 0 && size > f.MaxBytes {
				break
			}
			entries = append(entries, e)
		}
	}
	c.say("%v fetched %d entries from %d for %v", name(id), len(entries), f.Lo, name(f.Peer))
	p.core.Fetched(f.Peer, f.Lo, entries)
	c.settle(p)
	return true
}
