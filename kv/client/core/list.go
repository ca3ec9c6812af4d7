package core

import (
	"math/rand/v2"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// optimisticRounds is how often a List is read before it reserves its range.
const optimisticRounds = 2

// lister executes List operations (CORE-28). A List consists of rounds, and a round has up to three
// phases, whose requests are the parts of the operation.
type lister struct {
	router     *router
	ops        *opTable
	rng        *rand.Rand
	dispatcher listDispatcher
}

// listDispatcher is a dispatcher that can also be told of a group's leader.
type listDispatcher interface {
	dispatcher
	leaderFound(now env.Instant, g *group)
}

type listPhase uint8

const (
	// listReading gets the first page from each node that leads some of the partitions.
	listReading listPhase = iota
	// listChecking asks the leaders whether the range has changed since. It is skipped if one node
	// has read all partitions.
	listChecking
	// listPaging gets the further pages, which the nodes read from the same state as the first one.
	listPaging
)

// listRun is the state of one List.
type listRun struct {
	spec *ListSpec
	keys kvop.Range
	// partitions are those that can have keys in the range, in ascending order.
	partitions []uint64
	// rounds counts the rounds that have sent a request, the last of them first at began.
	rounds int
	began  env.Instant
	// reservation is the List's own, once it has had too many conflicts.
	reservation *Reservation
	holds       holdTimer
	open        []*op
	attempts    int
	err         *Error
	listRound
}

// listRound is the state of one attempt to read the range.
type listRound struct {
	phase   listPhase
	counted bool
	// unasked are the partitions, and unread the sources, for which the phase has to start a part.
	unasked []uint64
	unread  []*listSource
	sources []*listSource
	// indexes has the log index at which each of the partitions was read.
	indexes []uint64
	// checked is the part of the range that must not have changed.
	checked kvop.Range
	// tentative is set if a node could not resolve a transaction, and stale if the round has failed.
	tentative, stale bool
	// bytes is the size of the pairs of all sources.
	bytes int
}

// listSource is what one node has read at one point in time.
type listSource struct {
	// partition is one of the node's partitions, whose leader gets the requests for further pages.
	partition uint64
	pairs     []Pair
	count     int
	// bytes is the size of all pairs but the last.
	bytes int
	// cut and last say where the next page starts. cut is 0 if there is none.
	cut  uint64
	last []byte
}

// start begins a List. Like a split operation, it counts as active only through its parts.
func (l *lister) start(o *op) {
	run := &listRun{spec: o.spec.List, keys: o.spec.List.Range()}
	if run.keys.Empty() {
		l.dispatcher.finish(o, Completion{Outcome: OK})
		return
	}
	t := &l.router.routes.table
	if only, one := t.partitionOfAll(run.keys.CommonPrefix()); !t.sharded() {
		run.partitions = []uint64{l.router.groups.only.id}
	} else if one {
		run.partitions = []uint64{uint64(only)}
	} else {
		run.partitions = make([]uint64, t.partitions)
		for i := range run.partitions {
			run.partitions[i] = uint64(i + 1)
		}
	}
	o.list = run
	l.ops.deactivate(o)
	l.beginRound(o)
}

func (l *lister) beginRound(o *op) {
	run := o.list
	run.listRound = listRound{unasked: slices.Clone(run.partitions), indexes: make([]uint64, len(run.partitions))}
	l.ops.hold(o, splitting)
}

// countRound is called before the first request of a round, and gives it a reservation if it is
// time for one.
func (l *lister) countRound(now env.Instant, o *op) {
	run := o.list
	run.rounds++
	if run.rounds > optimisticRounds && o.spec.Reservation == nil {
		run.reservation = &Reservation{ID: l.rng.Uint64() | 1, Hold: run.holds.after(now.Sub(run.began), 0), Shared: true}
	}
	run.began, run.counted = now, true
}

// group returns the group of one of a List's partitions.
func (l *lister) group(now env.Instant, partition uint64) *group {
	if g := l.router.groups.only; g != nil {
		return g
	}
	return l.router.partition(now, int(partition))
}

// startPart starts the next request of a List.
func (l *lister) startPart(now env.Instant, parent *op) {
	run := parent.list
	o := l.ops.newOp(rolePart)
	o.spec, o.read, o.deadline, o.parent = Op{Kind: List}, true, parent.deadline, parent
	o.submitted = now
	switch run.phase {
	case listReading:
		if !run.counted {
			l.countRound(now, parent)
		}
		o.listCall = run.readCall(l.takeShare(now, run))
		o.spec.Reservation = run.reservation
		if run.reservation == nil {
			o.spec.Reservation = parent.spec.Reservation
		}
	case listChecking:
		o.listCall = run.checkCall(l.takeShare(now, run))
		if run.reservation != nil {
			o.spec.Reservation = &Reservation{ID: run.reservation.ID, Release: true}
		}
	case listPaging:
		o.listCall, run.unread = run.pageCall(run.unread[0]), run.unread[1:]
	}
	o.group = l.group(now, o.listCall.partition)
	run.open = append(run.open, o)
	if len(run.unasked)+len(run.unread) == 0 {
		l.ops.hold(parent, gathering)
	}
	l.ops.activate(o)
	l.dispatcher.dispatch(now, o)
}

// takeShare removes and returns the unasked partitions that have the same presumed leader as the
// first one. Those without a known leader are one share too, since any node can name their leaders.
func (l *lister) takeShare(now env.Instant, run *listRun) (share []uint64) {
	leader := l.group(now, run.unasked[0]).leader.ep
	share = make([]uint64, 0, len(run.unasked))
	run.unasked = slices.DeleteFunc(run.unasked, func(p uint64) bool {
		same := l.group(now, p).leader.ep == leader
		if same {
			share = append(share, p)
		}
		return same
	})
	return share
}

// answered handles a response to a part that listCall.answers accepts. sent is when the request was
// sent.
func (l *lister) answered(now env.Instant, o *op, ep int, resp *kvpb.Response, sent env.Instant) {
	run, call := o.parent.list, o.listCall
	run.holds.observe(now.Sub(sent))
	if malformed := run.record(call, resp); malformed != "" {
		l.dispatcher.giveUp(now, o, ReasonBadAnswer, malformed)
		return
	}
	if admit := o.parent.spec.AdmitValues; admit != nil && !admit(run.bytes) {
		l.dispatcher.giveUp(now, o, ReasonOverloaded, "the values exceed the caller's read limit")
		return
	}
	l.dispatcher.finish(o, Completion{Outcome: OK})
	elsewhere := resp.Range.GetElsewhere()
	for _, p := range call.args.Partitions {
		g := l.group(now, p)
		if len(elsewhere) > 0 && elsewhere[0].Partition == p {
			l.router.learnFromRejection(now, g, ep, sent, &kvpb.Response{Code: kvpb.Code_NOT_LEADER, LeaderNode: elsewhere[0].Leader})
			elsewhere = elsewhere[1:]
		} else if l.router.confirmLeader(now, g, ep, sent) {
			l.dispatcher.leaderFound(now, g)
		}
	}
}

// partEnded continues a List after one of its parts has ended.
func (l *lister) partEnded(part *op, done *Completion) {
	parent, run := part.parent, part.parent.list
	run.open = slices.DeleteFunc(run.open, func(o *op) bool { return o == part })
	run.attempts += part.attempts
	if run.err == nil {
		run.err = done.Err
	}
	if run.err != nil {
		run.unasked, run.unread = nil, nil
	}
	switch {
	case len(run.unasked)+len(run.unread) > 0:
		l.ops.hold(parent, splitting)
	case len(run.open) > 0:
		l.ops.hold(parent, gathering)
	default:
		l.endPhase(parent)
	}
}

// endPhase starts the next phase or round, or ends the List.
func (l *lister) endPhase(o *op) {
	run := o.list
	switch {
	case run.err != nil:
		run.err.Attempts = run.attempts
		l.dispatcher.finish(o, Completion{Outcome: Failed, Err: run.err})
	case run.stale:
		l.beginRound(o)
	case run.phase == listReading && run.needsCheck():
		run.phase, run.unasked, run.checked = listChecking, slices.Clone(run.partitions), run.neededRange()
		l.ops.hold(o, splitting)
	case run.phase != listPaging && slices.ContainsFunc(run.sources, run.needsPage):
		run.phase = listPaging
		run.unread = slices.DeleteFunc(slices.Clone(run.sources), func(s *listSource) bool { return !run.needsPage(s) })
		l.ops.hold(o, splitting)
	default:
		l.dispatcher.finish(o, Completion{Outcome: OK, Result: run.result()})
	}
}

// giveUp ends the remaining parts of a List, and thereby the List itself.
func (l *lister) giveUp(now env.Instant, parent *op, reason Reason, message string) {
	run := parent.list
	if len(run.open) == 0 {
		run.err = parent.newError(Failed, reason, message)
		l.endPhase(parent)
		return
	}
	for _, part := range slices.Clone(run.open) {
		if reason == ReasonDeadline {
			message = part.deadlineMessage(nil)
		}
		l.dispatcher.giveUp(now, part, reason, message)
	}
}

// needsCheck reports whether the first pages may not be the state of one point in time. The check
// also ends the List's reservation.
func (run *listRun) needsCheck() bool {
	return run.tentative || len(run.sources) > 1 && !run.spec.Relaxed || run.reservation != nil
}

// needsPage reports whether the list may need further pairs of a source. It needs one pair beyond
// its limits, which proves Result.More.
func (run *listRun) needsPage(s *listSource) bool {
	spec := run.spec
	full := spec.Limit > 0 && len(s.pairs) > spec.Limit || spec.MaxBytes > 0 && s.bytes >= spec.MaxBytes
	return s.cut != 0 && !full
}

// merged returns the pairs of all sources in order.
func (run *listRun) merged() (pairs []Pair) {
	for _, s := range run.sources {
		pairs = run.spec.merge(pairs, s.pairs)
	}
	return pairs
}

// neededRange returns a part of the range that the result certainly does not extend beyond. Writes
// to the rest are no conflict.
func (run *listRun) neededRange() kvop.Range {
	pairs := run.merged()
	if n := run.spec.Fitting(pairs); n < len(pairs) {
		return run.keys.Through(pairs[n].Key, run.spec.Reverse)
	}
	return run.keys
}

func (run *listRun) result() (r Result) {
	// A transaction that depends on such a range would conflict without a reservation of its own.
	r.contended = run.reservation != nil
	if run.spec.CountOnly {
		for _, s := range run.sources {
			r.Count += s.count
		}
		return r
	}
	pairs := run.merged()
	r.Count = run.spec.Fitting(pairs)
	r.Pairs, r.More = pairs[:r.Count:r.Count], r.Count < len(pairs)
	return r
}
