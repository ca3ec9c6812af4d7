package txn

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
)

type phase uint8

const (
	// checking: whether the number is unused.
	checking phase = iota + 1
	// preparing: the sides are to promise their parts.
	preparing
	// deciding: the commit is proposed, and may be executed (TPC-5).
	deciding
	// pausing: nothing is locked until the next attempt.
	pausing
	over
)

// coordination is one transaction that this node coordinates, in one term (TPC-3).
type coordination struct {
	manager *Manager
	Txn
	id      machine.TxnID
	term    uint64
	phase   phase
	attempt machine.Attempt
	// unused: the home had no result under the number when this began.
	unused bool
	// sides are those of Parts[1:].
	sides []side
	// tries counts the attempts that met a lock, sent the messages of this one.
	tries, sent int
	// until is when to give up, next when to go on.
	until, next env.Instant
	waiters     []replica.Writer
	// held is the size of the values in sides.
	held int
	// admitted is set while the transaction counts in Manager.admitted.
	admitted bool
}

type side struct {
	answered bool
	ref      machine.PreparedRef
	results  []machine.OpResult
}

// Begin executes a transaction whose home this node leads. w gets the result like that of an
// ordinary write: the results of the operations are in the order of the parts.
func (m *Manager) Begin(t Txn, w replica.Writer) {
	id := machine.TxnID{Coordinator: t.Parts[0].Group, Session: t.Session, Seq: t.Seq}
	term := m.node.Leads(id.Coordinator)
	switch c := m.running[id]; {
	case term == 0:
		w.WriteDropped(replica.NotLeader)
		return
	case c != nil && c.term == term && len(c.waiters) < maxWaiters: // a repetition
		c.waiters = append(c.waiters, w)
		return
	case c != nil || len(m.running) >= maxRunning:
		w.WriteDropped(replica.Overloaded)
		return
	}
	now := m.node.Now()
	c := &coordination{
		manager: m, Txn: t, id: id, term: term, phase: checking, sides: make([]side, len(t.Parts)-1),
		until: now.Add(patience), next: now.Add(patience), waiters: []replica.Writer{w},
	}
	m.running[id] = c
	m.order = append(m.order, c)
	if m.observer != nil {
		m.observer.Began(id, t.Parts[1:])
	}
	unused := false
	m.node.Read(id.Coordinator, func(machine *machine.Machine) { unused = machine.Unused(t.Session, t.Seq) }, func(ok bool) {
		switch {
		case c.phase != checking:
		case !ok:
			c.drop(replica.NotLeader)
		default:
			c.unused = unused
			c.try()
		}
	})
}

// try begins an attempt. Under a used number it only fetches the answer of the home: new promises
// would replace those of the commit, or be dropped with them (TPC-3).
func (c *coordination) try() {
	if !c.unused {
		c.decide(machine.StatusAborted, nil)
		return
	}
	if !c.admit() {
		c.phase = pausing
		c.wait(c.manager.node.Now().Add(heavyPause))
		return
	}
	c.prepare()
}

// prepare asks for promises.
func (c *coordination) prepare() {
	m := c.manager
	m.count++
	c.attempt, c.phase, c.sent = machine.Attempt{Term: c.term, Count: m.count}, preparing, 0
	clear(c.sides)
	c.sendPrepares()
}

// sendPrepares asks the sides that have not answered.
func (c *coordination) sendPrepares() {
	m := c.manager
	for i, p := range c.Parts[1:] {
		if c.sides[i].answered {
			continue
		}
		command := machine.Command{
			Kind: machine.CmdPrepare, Time: m.node.WallNow(), Session: c.Session, Seq: c.Seq, Ops: p.Ops,
			Txn: &machine.TxnPart{Coordinator: c.id.Coordinator, Attempt: c.attempt},
		}
		m.send(c.sent, &message{kind: prepare, group: p.Group, id: c.id, attempt: c.attempt, body: machine.AppendCommand(nil, &command)})
	}
	c.wait(m.node.Now().Add(resendAfter << min(c.sent, 3)))
	c.sent++
}

// wait sets when to go on.
func (c *coordination) wait(next env.Instant) {
	c.next = next
	c.manager.next = min(c.manager.next, next)
}

// promised takes the answer of a side (TPC-4).
func (m *Manager) promised(msg *message) bool {
	res, err := machine.DecodeResult(msg.body)
	if err != nil {
		return false
	}
	if len(msg.body) >= largeResult {
		m.noteHeavy(msg.id)
	}
	c := m.running[msg.id]
	if c == nil || c.phase != preparing || c.attempt != msg.attempt {
		return true
	}
	i := slices.IndexFunc(c.Parts[1:], func(p Part) bool { return p.Group == msg.side })
	if i < 0 || c.sides[i].answered {
		return i >= 0
	}
	switch res.Status {
	case machine.StatusOK:
		c.sides[i] = side{answered: true, ref: machine.PreparedRef{Group: msg.side, Index: msg.index}, results: res.Ops}
		c.hold(res.Ops)
		switch {
		case c.held > machine.MaxTxnRead:
			c.decide(machine.StatusInvalid, nil)
		case !slices.ContainsFunc(c.sides, func(s side) bool { return !s.answered }):
			c.decide(machine.StatusOK, nil)
		case m.held > maxHeld && m.heavy[c.id] && !c.admitted:
			c.again()
		}
	case machine.StatusConditionFailed, machine.StatusInvalid:
		c.sides[i].results = res.Ops
		c.decide(res.Status, &c.sides[i])
	case machine.StatusSuperseded: // by a later term
		c.drop(replica.NotLeader)
	default:
		c.again()
	}
	return true
}

// decide proposes the entry that decides the transaction: a commit or, with another status, that it
// is never executed. Only then may a client learn of a failure: otherwise a repetition could still
// commit. failed is the side that has refused it.
func (c *coordination) decide(status machine.Status, failed *side) {
	t := &machine.TxnPart{Attempt: machine.Attempt{Term: c.term, Count: c.attempt.Count}, Status: status}
	for i := range c.sides {
		s := &c.sides[i]
		switch {
		case status == machine.StatusOK:
			t.Refs = append(t.Refs, s.ref)
			t.Results = append(t.Results, s.results...)
		case s == failed && len(s.results) > 0:
			t.Results = append(t.Results, s.results...)
		default:
			t.Results = append(t.Results, make([]machine.OpResult, len(c.Parts[i+1].Ops))...)
		}
	}
	c.phase, c.next = deciding, env.Never
	c.releaseResults()
	m := c.manager
	m.node.Write(c.id.Coordinator, machine.AppendCommand(nil, &machine.Command{
		Kind: machine.CmdCommit, Time: m.node.WallNow(), Session: c.Session, Seq: c.Seq, Acked: c.Acked, Ops: c.Parts[0].Ops, Txn: t,
	}), (*decision)(c))
}

// decision waits for the entry that decides.
type decision coordination

// Written implements replica.Writer.
func (d *decision) Written(res *machine.Result) {
	c := (*coordination)(d)
	switch {
	case res.Status == machine.StatusBlocked:
		c.again()
		return
	case res.Status == machine.StatusSuperseded:
		c.drop(replica.NotLeader)
		return
	case res.Status == machine.StatusOK && !res.Duplicate:
		for _, s := range c.sides {
			s.ref.Decision = res.Index
			c.manager.open.finish(c.id.Coordinator, s.ref, 0)
		}
	default:
		c.dropPromises()
	}
	if res.Status != machine.StatusWindowFull {
		delete(c.manager.heavy, c.id)
	}
	for _, w := range c.end() {
		w.Written(res)
	}
}

// WriteDropped implements replica.Writer.
func (d *decision) WriteDropped(why replica.Drop) {
	c := (*coordination)(d)
	if why == replica.Overloaded { // it was not appended
		c.again()
		return
	}
	c.drop(why)
}

// dropPromises asks the sides to drop what this attempt or an earlier one has.
func (c *coordination) dropPromises() {
	if c.attempt.Count == 0 {
		return // nothing was asked for
	}
	for _, p := range c.Parts[1:] {
		c.manager.send(0, &message{kind: drop, group: p.Group, id: c.id, attempt: c.attempt})
	}
}

// again ends an attempt that met a lock or was refused, and begins the next one after a pause.
func (c *coordination) again() {
	m, now := c.manager, c.manager.node.Now()
	if now >= c.until {
		c.drop(replica.Locked)
		return
	}
	c.dropPromises()
	c.endAttempt()
	c.phase = pausing
	most := min(minPause<<min(c.tries, 10), maxPause)
	c.tries++
	c.wait(now.Add(most/4 + time.Duration(m.rng.Int64N(int64(most)))))
}

// drop ends the transaction without a result. Unless that is in doubt, its locks go at once.
func (c *coordination) drop(why replica.Drop) {
	if why != replica.Unknown {
		c.dropPromises()
	}
	for _, w := range c.end() {
		w.WriteDropped(why)
	}
}

func (c *coordination) end() []replica.Writer {
	c.phase = over
	c.endAttempt()
	delete(c.manager.running, c.id)
	waiters := c.waiters
	c.waiters = nil
	return waiters
}

// turnRunning continues what is due.
func (m *Manager) turnRunning(now env.Instant) {
	m.order = slices.DeleteFunc(m.order, func(c *coordination) bool { return c.phase == over })
	m.next = env.Never
	for _, c := range slices.Clone(m.order) {
		switch {
		case c.phase == over || c.phase == deciding:
		case m.node.Leads(c.id.Coordinator) != c.term:
			c.drop(replica.NotLeader)
		case c.next > now:
			m.next = min(m.next, c.next)
		case now >= c.until:
			c.drop(replica.Locked)
		case c.phase == preparing:
			c.sendPrepares()
		case c.phase == pausing:
			c.try()
		}
	}
}
