package engine

import (
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/history"
)

const (
	// reignGap is the time without an acknowledged write after which a node no longer counts as a
	// primary. Two primaries that acknowledge writes side by side are thus one failover.
	reignGap = 3 * time.Second
	// enoughRefusals is the number of refused writes that shows that a node is a replica.
	enoughRefusals = 3
)

// traffic follows which nodes acknowledge writes. With a run, it implements nemesis.Service.
type traffic struct {
	mu sync.Mutex
	// hasPrimaries is set if only some nodes take writes.
	hasPrimaries bool
	// calm is the time until which refusals are not due to faults. refusals counts them by node.
	calm     time.Time
	refusals map[uint64]int
	shards   map[int]*shard
	writes   int
}

// shard has the writes to one group of replicas.
type shard struct {
	primary uint64
	writers map[uint64]*writer
}

// writer has the times at which a node's first and last acknowledged writes were sent.
type writer struct{ first, last time.Time }

// refused reports whether a server has answered an operation with a definite error.
func refused(e *workload.Entry) bool { return e.Outcome == history.Failed && e.Rule != driver.NotSent }

// observe takes note of an operation that a client of the node home has sent at some time. Taking
// a lock counts as a write.
func (t *traffic) observe(e *workload.Entry, home int, sent time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.shards == nil {
		t.shards, t.refusals = map[int]*shard{}, map[uint64]int{}
	}
	node, acquires := uint64(e.Node), e.Op.Kind == driver.Acquire
	switch {
	case e.AcknowledgedWrite(), acquires && e.Outcome == history.OK && e.Result.Applied:
		t.writes++
		t.hasPrimaries = t.hasPrimaries || e.Node != home
		if t.shards[e.Result.Shard] == nil {
			t.shards[e.Result.Shard] = &shard{writers: map[uint64]*writer{}}
		}
		t.shards[e.Result.Shard].acknowledge(node, sent)
	case refused(e) && (acquires || workload.IsWrite(&e.Op)) && sent.Before(t.calm):
		t.refusals[node]++
	}
}

func (s *shard) acknowledge(node uint64, sent time.Time) {
	if s.writers[node] == nil {
		s.writers[node] = &writer{first: sent}
	}
	w := s.writers[node]
	if s.primary == 0 || sent.Sub(w.last) > reignGap || sent.Sub(s.writers[s.primary].last) > reignGap {
		s.primary = node
	}
	if sent.After(w.last) {
		w.last = sent
	}
}

// Writes implements nemesis.Service.
func (t *traffic) Writes() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.writes
}

// Primaries implements nemesis.Service.
func (t *traffic) Primaries() map[int]uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	primaries := map[int]uint64{}
	for id, s := range t.shards {
		if t.hasPrimaries || t.hasReplica(s) {
			primaries[id] = s.primary
		}
	}
	return primaries
}

// hasReplica reports whether a node has only refused writes before the faults. It requires mu.
func (t *traffic) hasReplica(s *shard) bool {
	for node, refusals := range t.refusals {
		if w := s.writers[node]; refusals >= enoughRefusals && (w == nil || w.first.After(t.calm)) {
			return true
		}
	}
	return false
}

// TookOver implements nemesis.Service.
func (t *traffic) TookOver(from []uint64, since time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.shards {
		affected := len(from) == 0 || len(t.shards) == 1 && !t.hasPrimaries
		other := false
		for node, w := range s.writers {
			if slices.Contains(from, node) {
				affected = true
			} else if w.last.After(since) {
				other = true
			}
		}
		if affected && other {
			return true
		}
	}
	return false
}

// Rejoining implements nemesis.Service. Nobody can tell whether a node without clients serves.
func (r *run) Rejoining() (ids []uint64) {
	serving := r.servers.Serving()
	for id := uint64(1); id <= uint64(min(r.Faults.Nodes, r.Clients)); id++ {
		if !slices.Contains(serving, id) && r.alive(id) {
			ids = append(ids, id)
		}
	}
	return ids
}
