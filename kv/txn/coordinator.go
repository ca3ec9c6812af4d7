package txn

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
)

const (
	// resendAfter is the least time that a coordinator waits before it first resends a request.
	resendAfter = 200 * time.Millisecond
	// minBackoff and maxBackoff bound the scale of the random delay between two attempts.
	minBackoff = time.Millisecond
	maxBackoff = 128 * time.Millisecond
)

// phase is the state of a coordination.
type phase uint8

const (
	// checking means that the coordinator is reading whether the sequence number is unused.
	checking phase = iota + 1
	// reserving means that the coordinator is waiting for its turn on the keys (TPC-9).
	reserving
	// preparing means that the coordinator is waiting for the votes of the participants.
	preparing
	// deciding means that the decision is proposed, and may be applied at any time (TPC-5).
	deciding
	// backingOff means that the transaction holds no locks, and waits for its next attempt.
	backingOff
	// ended means that the client has been notified.
	ended
)

// coordination is the state of one transaction that this node coordinates, in one term (TPC-3).
type coordination struct {
	manager *Manager
	Txn
	id      machine.TxnID
	term    uint64
	phase   phase
	attempt machine.Attempt
	// unused is set if the sequence number could still be executed when coordination began: the
	// session existed, and had neither executed nor acknowledged it.
	unused bool
	// votes[i] is the vote of the participant Parts[i+1] in the current attempt.
	votes []vote
	// retries counts the failed attempts. sends counts how often the current attempt has asked for
	// its reservation.
	retries, sends int
	// began is the start of the coordination, and preparingSince that of its last phase one.
	began, preparingSince env.Instant
	// next is the time to resend requests or to start an attempt.
	next   env.Instant
	waiter replica.Writer
	usage  readUsage
	turnTaking
}

// vote is the response of a participant to a prepare request.
type vote struct {
	// prepared is set if the participant voted to commit. ref then identifies its prepared part.
	prepared bool
	ref      machine.PreparedRef
	results  []machine.OpResult
	// The request has this size, and has been sent so many times, most recently at sent.
	bytes, sends int
	sent         env.Instant
}

// Begin starts to coordinate a transaction whose coordinator partition this node leads. w receives
// the result as for an ordinary write, with the results of the operations in the order of the
// parts. A transaction that is already running is rejected, so the caller should join retries.
func (m *Manager) Begin(t Txn, w replica.Writer) {
	node := m.outbox.node
	id := machine.TxnID{Coordinator: t.Parts[0].Group, Session: t.Session, Seq: t.Seq}
	term := node.Leads(id.Coordinator)
	switch c := m.running[id]; {
	case term == 0:
		w.WriteDropped(replica.NotLeader)
		return
	case c != nil || len(m.running) >= m.limits.Running:
		m.limits.Observer.If(limit.TxnRunning, c == nil)
		w.WriteDropped(replica.Overloaded)
		return
	}
	now := node.Now()
	c := &coordination{
		manager: m, Txn: t, id: id, term: term, phase: checking, votes: make([]vote, len(t.Parts)-1),
		began: now, next: now.Add(m.limits.Timeout), waiter: w,
	}
	m.running[id] = c
	m.order = append(m.order, c)
	if m.observer != nil {
		m.observer.Began(id, t.Parts[1:])
	}
	unused := false
	node.Read(id.Coordinator, func(machine *machine.Machine) { unused = machine.SeqUnused(t.Session, t.Seq) }, func(ok bool) {
		switch {
		case c.phase != checking:
		case !ok:
			c.giveUp(replica.NotLeader)
		default:
			c.unused = unused
			c.startAttempt()
		}
	})
}

// startAttempt starts the next attempt. If the sequence number can no longer be executed, it
// prepares nothing and proposes an abort. The session does not execute that entry, but returns the
// saved result of the earlier execution, or the reason why there is none. Preparing again could
// replace the prepared parts of the committed attempt, or abort them together with the new parts
// (TPC-3).
func (c *coordination) startAttempt() {
	if !c.unused {
		c.decide(machine.StatusAborted, nil)
		return
	}
	if !c.manager.memory.admit(c.id, &c.usage) {
		c.phase = backingOff
		c.waitUntil(c.manager.outbox.node.Now().Add(heavyBackoff))
		return
	}
	if c.mustReserve() || !c.admitOwnPart() {
		c.reserve()
		return
	}
	c.prepare()
}

// prepare begins phase one under a new attempt number.
func (c *coordination) prepare() {
	m := c.manager
	m.attempts++
	c.attempt = machine.Attempt{Term: c.term, Count: m.attempts}
	c.phase = preparing
	c.preparingSince = m.outbox.node.Now()
	clear(c.votes)
	c.sendPrepares()
}

// sendPrepares sends the prepare requests that are due, to the participants that have not voted.
func (c *coordination) sendPrepares() {
	now := c.manager.outbox.node.Now()
	next := env.Never
	for i, p := range c.Parts[1:] {
		v := &c.votes[i]
		if v.prepared {
			continue
		}
		if v.sends == 0 || now >= c.resendAt(p, v) {
			c.sendPrepare(now, p, v)
		}
		if c.phase != preparing { // a participant on this node has rejected the request at once
			return
		}
		next = min(next, c.resendAt(p, v))
	}
	c.waitUntil(next)
}

func (c *coordination) sendPrepare(now env.Instant, p Part, v *vote) {
	out := &c.manager.outbox
	body := machine.AppendCommand(nil, &machine.Command{
		Kind: machine.CmdPrepare, Time: out.node.WallNow(), Session: c.Session, Seq: c.Seq, Ops: p.Ops,
		Txn: &machine.TxnPart{Coordinator: c.id.Coordinator, Attempt: c.attempt},
	})
	v.bytes = len(body)
	v.sent = now
	v.sends++
	out.send(v.sends-1, &message{
		kind: msgPrepare, group: p.Group, id: c.id, attempt: c.attempt, index: c.Ticket.ID,
		decision: uint64(now.Sub(c.preparingSince)), body: body,
	})
}

// resendAt returns when a prepare request counts as lost. The time moves back while the
// participant responds ever more slowly to other transactions.
func (c *coordination) resendAt(p Part, v *vote) env.Instant {
	backoff := resendAfter / 2 << min(v.sends, 4)
	return v.sent.Add(max(backoff, c.manager.timeouts.resendAfter(p.Group, v.bytes)))
}

// waitUntil sets the time at which turnRunning continues the transaction.
func (c *coordination) waitUntil(next env.Instant) {
	c.next = next
	c.manager.next = min(c.manager.next, next)
}

// receiveVote handles a participant's response to a prepare request (TPC-4). It returns false if
// the message is malformed.
func (m *Manager) receiveVote(msg *message) bool {
	res, err := machine.DecodeResult(msg.body)
	if err != nil {
		return false
	}
	if m.limits.Observer.If(limit.TxnHeavyBytes, len(msg.body) >= m.limits.HeavyBytes) {
		m.memory.noteHeavy(msg.id)
	}
	now := m.outbox.node.Now()
	c := m.running[msg.id]
	if c == nil || c.phase != preparing || c.attempt != msg.attempt {
		m.timeouts.noteLateVote(now, msg.attempt.Count)
		return true
	}
	i := slices.IndexFunc(c.Parts[1:], func(p Part) bool { return p.Group == msg.participant })
	if i < 0 || c.votes[i].prepared {
		return i >= 0
	}
	m.outbox.noteRoute(msg)
	switch res.Status {
	case machine.StatusOK:
		// The wait for copies that were lost must not count, or each loss would delay the next resend.
		sent := c.preparingSince.Add(time.Duration(msg.decision))
		m.timeouts.noteVote(now, msg.participant, now.Sub(sent))
		c.votes[i] = vote{prepared: true, ref: machine.PreparedRef{Group: msg.participant, Index: msg.index}, results: res.Ops}
		m.memory.hold(&c.usage, res.Ops)
		switch {
		case c.usage.held > m.limits.ReadBytes:
			m.limits.Observer.Reached(limit.TxnReadBytes)
			c.decide(machine.StatusInvalid, nil)
		case !slices.ContainsFunc(c.votes, func(v vote) bool { return !v.prepared }):
			c.decide(machine.StatusOK, nil)
		case m.memory.mustYield(c.id, &c.usage):
			c.retry()
		}
	case machine.StatusConditionFailed, machine.StatusInvalid:
		c.votes[i].results = res.Ops
		c.decide(res.Status, &c.votes[i])
	case machine.StatusSuperseded: // the coordinator of a later term has taken over
		c.giveUp(replica.NotLeader)
	default:
		c.retry()
	}
	return true
}

// decide proposes the decision: a commit if status is StatusOK, and otherwise an abort with that
// status. An abort must be logged before the client learns of it, because a retry of the request
// could otherwise still commit. rejected is the vote that caused the abort, if there is one.
func (c *coordination) decide(status machine.Status, rejected *vote) {
	t := &machine.TxnPart{Attempt: machine.Attempt{Term: c.term, Count: c.attempt.Count}, Status: status}
	for i := range c.votes {
		v := &c.votes[i]
		switch {
		case status == machine.StatusOK:
			t.Refs = append(t.Refs, v.ref)
			t.Results = append(t.Results, v.results...)
		case v == rejected && len(v.results) > 0:
			t.Results = append(t.Results, v.results...)
		default:
			t.Results = append(t.Results, make([]machine.OpResult, len(c.Parts[i+1].Ops))...)
		}
	}
	c.phase, c.next = deciding, env.Never
	c.releaseResults()
	node := c.manager.outbox.node
	node.Write(c.id.Coordinator, machine.AppendCommand(nil, &machine.Command{
		Kind: machine.CmdCommit, Time: node.WallNow(), Session: c.Session, Seq: c.Seq, Acked: c.Acked, Ops: c.ownOps(t.Results), Txn: t,
	}), (*decision)(c))
}

// decision is a coordination in its role as the replica.Writer of its decision: it receives the
// result of that entry.
type decision coordination

// Written implements replica.Writer. It begins phase two and responds to the client, unless a key
// lock in the coordinator partition has blocked the decision, which needs another attempt.
func (d *decision) Written(res *machine.Result) {
	c := (*coordination)(d)
	switch {
	case res.Status == machine.StatusBlocked:
		c.retry()
		return
	case res.Status == machine.StatusSuperseded:
		c.giveUp(replica.NotLeader)
		return
	case res.Status == machine.StatusOK && !res.Duplicate:
		for _, v := range c.votes {
			v.ref.Decision = res.Index
			c.manager.outbox.sendCommit(c.id.Coordinator, v.ref, 0)
		}
	default:
		c.sendAborts()
	}
	if res.Status == machine.StatusWindowFull {
		c.keepClientReservation()
	} else {
		delete(c.manager.memory.heavy, c.id)
	}
	c.end().Written(res)
}

// WriteDropped implements replica.Writer.
func (d *decision) WriteDropped(why replica.Drop) {
	c := (*coordination)(d)
	if why == replica.Overloaded { // the decision was not appended to the log
		c.retry()
		return
	}
	c.giveUp(why)
}

// sendAborts asks the participants to abort whatever this attempt or an earlier one has prepared.
func (c *coordination) sendAborts() {
	if c.attempt.Count == 0 {
		return // no prepare request was ever sent
	}
	for _, p := range c.Parts[1:] {
		c.manager.outbox.send(0, &message{kind: msgAbort, group: p.Group, id: c.id, attempt: c.attempt})
	}
}

// retry aborts an attempt that ran into a key lock or a limit, and schedules the next attempt after
// a random backoff.
func (c *coordination) retry() {
	if now := c.manager.outbox.node.Now(); now >= c.deadline(now) {
		c.giveUp(replica.Locked)
		return
	}
	c.sendAborts()
	c.backOff()
}

// backOff ends an attempt that holds no locks, and schedules the next one.
func (c *coordination) backOff() {
	now := c.manager.outbox.node.Now()
	c.endAttempt()
	c.phase = backingOff
	scale := min(minBackoff<<min(c.retries, 10), maxBackoff)
	c.retries++
	c.waitUntil(now.Add(scale/4 + time.Duration(c.manager.rng.Int64N(int64(scale)))))
}

// deadline returns the time to give up.
func (c *coordination) deadline(now env.Instant) env.Instant {
	return c.began.Add(c.manager.timeouts.transaction(now))
}

// timeOut ends a coordination that has reached its deadline.
func (c *coordination) timeOut() {
	if t := &c.manager.timeouts; c.phase == preparing {
		t.timedOut = max(t.timedOut, c.attempt.Count)
	}
	c.giveUp(replica.Locked)
}

// giveUp ends the coordination without a result. It aborts the prepared parts at once, unless the
// decision is in the log and may still be applied (TPC-5).
func (c *coordination) giveUp(why replica.Drop) {
	c.manager.limits.Observer.If(limit.TxnTimeout, why == replica.Locked)
	if why != replica.Unknown {
		c.sendAborts()
	}
	c.end().WriteDropped(why)
}

// releaseResults frees the values that the participants have read.
func (c *coordination) releaseResults() {
	for i := range c.votes {
		c.votes[i].results = nil
	}
	c.manager.memory.release(&c.usage)
}

// endAttempt frees the memory of an attempt, its keys, and its place among the admitted heavy
// transactions.
func (c *coordination) endAttempt() {
	c.leaveTurn()
	c.releaseResults()
	c.manager.memory.leave(&c.usage)
}

// end removes the coordination, and returns the client's request, which must be notified.
func (c *coordination) end() replica.Writer {
	c.phase = ended
	c.endAttempt()
	delete(c.manager.running, c.id)
	waiter := c.waiter
	c.waiter = nil
	return waiter
}

// turnRunning handles the timeouts of the running transactions.
func (m *Manager) turnRunning(now env.Instant) {
	m.order = slices.DeleteFunc(m.order, func(c *coordination) bool { return c.phase == ended })
	m.next = env.Never
	for _, c := range slices.Clone(m.order) {
		switch {
		case c.phase == ended || c.phase == deciding:
		case m.outbox.node.Leads(c.id.Coordinator) != c.term:
			c.giveUp(replica.NotLeader)
		case c.next > now:
			m.next = min(m.next, c.next)
		case now >= c.deadline(now):
			c.timeOut()
		case c.phase == checking:
			c.waitUntil(c.deadline(now))
		case c.phase == reserving:
			c.sendReserves()
		case c.phase == preparing:
			c.sendPrepares()
		case c.phase == backingOff:
			c.startAttempt()
		}
	}
}

// receiveQuery handles a participant's query for the decision about one of its prepared parts, on
// the leader of the coordinator partition (TPC-7).
func (m *Manager) receiveQuery(msg *message) {
	out := &m.outbox
	// An abort is never resent, so it must not depend on a relay that has died since the last vote.
	out.noteRoute(msg)
	abort := message{kind: msgAbort, group: msg.participant, id: msg.id}
	if c := m.running[msg.id]; c != nil && c.term == out.node.Leads(msg.id.Coordinator) {
		// The transaction is still running here. Only an attempt that is known to be over is
		// aborted.
		switch active := c.phase == preparing || c.phase == deciding; {
		case c.attempt == msg.attempt && active || c.phase == checking || c.attempt.Before(msg.attempt):
		default:
			abort.attempt = msg.attempt
			out.send(0, &abort)
		}
		return
	}
	// The query goes through the log. If there is no decision yet, applying the query uses up the
	// sequence number, so that the transaction can never commit afterwards.
	ref := machine.PreparedRef{Group: msg.participant, Index: msg.index}
	out.proposeOnce(proposalKey{kind: msgQuery, group: msg.participant, index: msg.index}, msg.id.Coordinator, &machine.Command{
		Kind: machine.CmdQueryDecision, Time: out.node.WallNow(), Session: msg.id.Session, Seq: msg.id.Seq,
		Txn: &machine.TxnPart{Refs: []machine.PreparedRef{ref}},
	}, func(res *machine.Result) {
		ref.Decision = res.ResultIndex
		if res.Status == machine.StatusOK {
			out.sendCommit(msg.id.Coordinator, ref, 0)
			return
		}
		abort.index = msg.index
		out.send(0, &abort)
	})
}
