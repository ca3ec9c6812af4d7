package rafttest

import (
	"errors"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// Change proposes changes of the configuration on the replica.
func (c *Cluster) Change(id raft.ReplicaID, changes ...confchange.Change) error {
	p := c.running(id)
	_, _, err := p.core.ProposeChange(c.now, changes)
	c.settle(p)
	return err
}

// join creates the replica that a message to a learner is for; nil if the message does not allow
// it. In production the shells check the store.
func (c *Cluster) join(m *raft.Message) *replica {
	if m.Join == 0 {
		return nil
	}
	cfg := c.replicas[0].cfg
	cfg.ID, cfg.Voters, cfg.Seed = m.To, nil, cfg.Seed+uint64(m.To.Node())
	p := &replica{id: m.To, cfg: cfg}
	if err := c.start(p, math.MaxInt); err != nil {
		c.violate("%v cannot start: %w", name(m.To), err)
		return nil
	}
	c.replicas = append(c.replicas, p)
	c.say("%v is created in store %d", name(m.To), m.Join)
	return p
}

// Compact compacts the replica's log up to an index, which its state machine holds durably.
func (c *Cluster) Compact(id raft.ReplicaID, index uint64) {
	p := c.running(id)
	p.disk.Applied = p.core.Applied()
	p.core.Compact(index)
	c.settle(p)
}

// Snapshot sends the state machine of one replica to another one that waits for it, or fails to. It
// reports whether there was one to send.
func (c *Cluster) Snapshot(from, to raft.ReplicaID, fail bool) bool {
	return c.snapshotAt(from, to, c.running(from).core.Applied(), fail)
}

// snapshotAt is Snapshot for a state machine that was read when it had applied up to index.
func (c *Cluster) snapshotAt(from, to raft.ReplicaID, index uint64, fail bool) bool {
	p, q := c.running(from), c.find(to)
	if !slices.Contains(p.sendings, to) {
		return false
	}
	p.sendings = slices.DeleteFunc(p.sendings, func(id raft.ReplicaID) bool { return id == to })
	m, known := p.core.MarkAt(index)
	ok := known && !fail && q != nil && q.core != nil && !p.cut && !q.cut && q.core.Role() != raft.Leader
	if ok {
		c.say("%v sends %v a snapshot at %d@%d", name(from), name(to), m.Index, m.Term)
		ok = c.install(q, m)
	} else {
		c.say("%v cannot send %v a snapshot", name(from), name(to))
	}
	if slices.Contains(p.sendings, to) {
		c.violate("%v asks twice for a snapshot to %v", name(from), name(to))
	}
	p.core.SnapshotEnded(to, ok)
	c.settle(p)
	return true
}

// install installs a snapshot: first the state machine, durably, then the log.
func (c *Cluster) install(p *replica, m raft.Mark) bool {
	if m.Index <= p.core.Applied() {
		return true
	}
	p.disk.Installed, p.disk.Applied = m, m.Index
	if err := p.core.Restore(c.now, m); err != nil {
		c.violate("%v: %w", name(p.id), err)
		return false
	}
	c.settle(p)
	return true
}

func change(s *Script, a *args) error {
	id := a.one(s.cluster)
	if s.cluster.Raft(id) == nil {
		return errDown
	}
	store, promote := a.number("store", 1), a.flag("auto")
	var changes []confchange.Change
	for _, option := range []struct {
		name string
		kind confchange.Kind
	}{
		{"learner", confchange.AddLearner},
		{"promote", confchange.Promote},
		{"demote", confchange.Demote},
		{"remove", confchange.Remove},
	} {
		for _, id := range a.members(option.name) {
			m := confchange.Member{ID: uint64(id)}
			if option.kind == confchange.AddLearner {
				m.Store, m.Promote = store, promote
			}
			changes = append(changes, confchange.Change{Kind: option.kind, Member: m})
		}
	}
	if len(changes) == 0 {
		return errNothing
	}
	if err := s.cluster.Change(id, changes...); err != nil {
		s.cluster.say("  %v rejects: %v", name(id), err)
	}
	return nil
}

func compact(s *Script, a *args) error {
	id := a.one(s.cluster)
	r := s.cluster.Raft(id)
	if r == nil {
		return errDown
	}
	to := a.number("to", r.Applied())
	if to > r.Applied() || to < r.FirstIndex() {
		return errNothing
	}
	s.cluster.Compact(id, to)
	return nil
}

func snapshot(s *Script, a *args) error {
	from, to := a.one(s.cluster), a.replica("to")
	if s.cluster.Raft(from) == nil {
		return errDown
	}
	if s.cluster.find(to) == nil {
		return errors.New("to whom? name the target, such as to=r3")
	}
	r := s.cluster.Raft(from)
	index := a.number("at", r.Applied())
	if index > r.Applied() || index+1 < r.FirstIndex() {
		return errors.New("a snapshot must end between the start of the log and what is applied")
	}
	if !s.cluster.snapshotAt(from, to, index, a.flag("fail")) {
		return errNothing
	}
	return nil
}
