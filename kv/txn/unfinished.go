package txn

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	// lookEvery is how often a leader looks for what is unfinished. It repeats what has been so
	// since the last time, and asks about promises that are older than askAfter.
	lookEvery = 250 * time.Millisecond
	askAfter  = time.Second
	// forgetAfter is how long finished promises are collected, to forget them with one entry, and
	// maxForget how many.
	forgetAfter = 10 * time.Millisecond
	maxForget   = 256
)

// unfinished finishes what is open in the partitions that the node leads, also from earlier
// leaders.
type unfinished struct {
	manager *Manager
	groups  map[raft.GroupID]*openGroup
	next    env.Instant
}

type openGroup struct {
	id raft.GroupID
	// term is that of the leadership for which the rest is.
	term uint64
	// look is when to look for open promises and decisions; looking: that is in progress.
	look    env.Instant
	looking bool
	// since is when something was seen first.
	since map[machine.PreparedRef]env.Instant
	// done are finished promises of decisions, forgetAt is when to forget them.
	done     []machine.PreparedRef
	forgetAt env.Instant
}

func (u *unfinished) init(m *Manager) {
	*u = unfinished{manager: m, groups: map[raft.GroupID]*openGroup{}, next: env.Never}
}

func (u *unfinished) group(id raft.GroupID) *openGroup {
	g := u.groups[id]
	if g == nil {
		g = &openGroup{id: id, look: env.Never, forgetAt: env.Never}
		u.groups[id] = g
	}
	return g
}

// Open tells that a partition has promises or decisions. Only its leader does something about them.
func (m *Manager) NotePending(id raft.GroupID) {
	term := m.node.Leads(id)
	if term == 0 {
		return
	}
	g, now := m.open.group(id), m.node.Now()
	switch {
	case g.term != term: // what an earlier leader has begun is finished at once
		*g = openGroup{id: id, term: term, look: now, forgetAt: env.Never}
	case g.look == env.Never && !g.looking:
		g.look = now.Add(lookEvery)
	default:
		return
	}
	m.open.next = min(m.open.next, g.look)
}

// turn does what is due.
func (u *unfinished) turn(now env.Instant) env.Instant {
	if now < u.next {
		return u.next
	}
	u.next = env.Never
	for _, id := range slices.Sorted(maps.Keys(u.groups)) {
		g := u.groups[id]
		if u.manager.node.Leads(id) != g.term {
			delete(u.groups, id)
			continue
		}
		if g.look <= now {
			u.lookAt(g)
		}
		if g.forgetAt <= now {
			u.forget(g)
		}
		u.next = min(u.next, g.look, g.forgetAt)
	}
	return u.next
}

// lookAt reads what is open.
func (u *unfinished) lookAt(g *openGroup) {
	var promises []machine.PreparedTxn
	var decided []machine.PreparedRef
	g.look, g.looking = env.Never, true
	u.manager.node.Read(g.id, func(m *machine.Machine) { promises, decided = m.PendingTxns() }, func(ok bool) {
		if u.groups[g.id] != g {
			return
		}
		if g.looking = false; ok {
			u.found(g, promises, decided)
		}
		if len(promises)+len(decided) > 0 || !ok {
			g.look = u.manager.node.Now().Add(lookEvery)
			u.next = min(u.next, g.look)
		}
	})
}

// found repeats what has been open for some time.
func (u *unfinished) found(g *openGroup, promises []machine.PreparedTxn, decided []machine.PreparedRef) {
	now, first := u.manager.node.Now(), g.since == nil
	since := make(map[machine.PreparedRef]env.Instant, len(promises)+len(decided))
	age := func(ref machine.PreparedRef) time.Duration {
		at, known := g.since[ref]
		if !known {
			at = now
		}
		since[ref] = at
		return now.Sub(at)
	}
	for _, ref := range decided {
		if old := age(ref); first || old >= lookEvery {
			u.finish(g.id, ref, int(old/lookEvery))
		}
	}
	for _, p := range promises {
		if old := age(machine.PreparedRef{Group: g.id, Index: p.Index}); old >= askAfter {
			u.manager.send(int((old-askAfter)/lookEvery), &message{
				kind: ask, group: p.ID.Coordinator, id: p.ID, attempt: p.Attempt, side: g.id, index: p.Index,
			})
		}
	}
	g.since = since
}

// finish asks a side to execute a promise that a decision of the home names.
func (u *unfinished) finish(home raft.GroupID, ref machine.PreparedRef, try int) {
	u.manager.send(try, &message{
		kind: finish, group: ref.Group, id: machine.TxnID{Coordinator: home}, index: ref.Index, decision: ref.Decision,
	})
}

// finished takes the answer (TPC-6).
func (u *unfinished) finished(msg *message) {
	term := u.manager.node.Leads(msg.group)
	if term == 0 {
		return // the next leader asks again
	}
	g, now := u.group(msg.group), u.manager.node.Now()
	if g.term != term {
		u.manager.NotePending(msg.group)
		return
	}
	g.done = append(g.done, machine.PreparedRef{Group: msg.side, Index: msg.index, Decision: msg.decision})
	if len(g.done) >= maxForget {
		g.forgetAt = now
	}
	g.forgetAt = min(g.forgetAt, now.Add(forgetAfter))
	u.next = min(u.next, g.forgetAt)
}

func (u *unfinished) forget(g *openGroup) {
	refs := g.done
	g.done, g.forgetAt = nil, env.Never
	slices.SortFunc(refs, func(a, b machine.PreparedRef) int {
		return cmp.Or(cmp.Compare(a.Decision, b.Decision), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Index, b.Index))
	})
	u.manager.node.Write(g.id, machine.AppendCommand(nil, &machine.Command{
		Kind: machine.CmdForget, Time: u.manager.node.WallNow(), Txn: &machine.TxnPart{Refs: slices.Compact(refs)},
	}), &written{func(*machine.Result) {}, func() {}})
}

// settle answers the question of a side, as leader of the home (TPC-7).
func (m *Manager) settle(msg *message) {
	side := message{kind: drop, group: msg.side, id: msg.id}
	if c := m.running[msg.id]; c != nil && c.term == m.node.Leads(msg.id.Coordinator) {
		switch active := c.phase == preparing || c.phase == deciding; {
		case c.attempt == msg.attempt && active || c.phase == checking || c.attempt.Before(msg.attempt):
		default:
			side.attempt = msg.attempt
			m.send(0, &side)
		}
		return
	}
	ref := machine.PreparedRef{Group: msg.side, Index: msg.index}
	m.propose(proposal{kind: ask, group: msg.side, index: msg.index}, msg.id.Coordinator, &machine.Command{
		Kind: machine.CmdQueryDecision, Time: m.node.WallNow(), Session: msg.id.Session, Seq: msg.id.Seq,
		Txn: &machine.TxnPart{Refs: []machine.PreparedRef{ref}},
	}, func(res *machine.Result) {
		if ref.Decision = res.ResultIndex; res.Status == machine.StatusOK {
			m.open.finish(msg.id.Coordinator, ref, 0)
			return
		}
		side.index = msg.index
		m.send(0, &side)
	})
}
