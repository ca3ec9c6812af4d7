package linear

import (
	"cmp"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
)

// sweep is the state of the check for histories whose values repeat, such as Jepsen's histories of
// five values. The zones do not decide these, and porcupine stores a bit for every operation in
// each state that it reaches, n²/8 bytes in all. But a state only needs to record the pending
// operations, and with few values there are few states. So the sweep processes the calls and
// returns in order, and maintains the set of states that the register can be in (just-in-time
// linearization, Lowe 2017, "Testing for linearizability"). An operation takes effect as late as
// possible, when a return requires it. Unlike the lazy search, the sweep forgets earlier states, so
// it refutes a history of a million operations within the default bound on memory.
//
// Three rules keep the set small. A read takes effect as soon as the state allows it. An
// unconditional write may have taken effect unseen directly before another such write, so it then
// becomes optional: it can still take effect, but need not. And equivalent operations of unknown
// outcome are counted rather than distinguished; if two states differ only in these counts, the
// state that used fewer suffices.
type sweep struct {
	names values
	// moves holds the pending operations by slot. busy marks the occupied slots, and blind marks
	// the slots of unconditional writes.
	moves       [maxSlots]move
	busy, blind slots
	// readers are the pending operations that only read, by the value that they saw.
	readers map[int32]slots
	// open lists the distinct moves of the operations of unknown outcome, and called counts how
	// many operations with each move have been called so far.
	open   []move
	called []uint32
	kinds  map[move]int
	// endless assumes an unlimited supply of each open move. That allows too many orders, so such
	// a sweep can only refute.
	endless bool
	// versioned is set if responses report versions. The sweep ignores versions, so it can then
	// only refute.
	versioned bool

	// slack is how many more operations of unknown outcome a possibility may use than the most
	// frugal possibility, and width is the number of possibilities to keep. Anything beyond these
	// limits counts as dropped.
	slack, width int

	now, next possibilities
	// seen holds the intermediate possibilities of the current return, indexed by how many more
	// operations of unknown outcome they use than fewest.
	seen    []possibilities
	dropped bool
	// fewest is the smallest number of operations of unknown outcome that any possibility had used
	// before this return, and enough is how many more may be used for this return.
	fewest, enough int
	steps, memory  int64
	limits         *budget.Budget
}

// event is a call or a return.
type event struct {
	at   int64
	op   *history.Operation
	ends bool
}

// byStates decides a key's history up to the horizon with the sweep. If last is not nil, the
// history becomes illegal exactly when last returns.
func (c *checking) byStates(ops []*history.Operation, horizon int64) (result decision, last *history.Operation) {
	o := c.Options
	if int64(len(ops)) > o.MaxMemory/zoneMemory {
		return undecided, nil
	}
	for _, way := range []sweep{
		{width: 256}, // usually finds an order if there is one
		{width: math.MaxInt, slack: math.MaxInt, endless: true}, // usually refutes if there is none
		{width: math.MaxInt, slack: math.MaxInt},                // decides, given enough steps
	} {
		s := way.begin(o, c.limits)
		result, last = s.run(ops, horizon)
		if s.endless && len(s.open) > 0 {
			last = nil // it may have stopped being legal earlier
			if result == legal {
				result = undecided
			}
		}
		if result != undecided {
			return result, last
		}
		o.MaxSteps = s.steps
		if o.MaxSteps <= 0 || c.stopped() {
			break
		}
	}
	return undecided, nil
}

func (s sweep) begin(o Options, limits *budget.Budget) *sweep {
	s.readers, s.kinds = make(map[int32]slots), make(map[move]int)
	s.steps, s.memory, s.limits = o.MaxSteps, o.MaxMemory, limits
	s.now.clear()
	s.now.add(possibility{})
	return &s
}

func (s *sweep) run(ops []*history.Operation, horizon int64) (decision, *history.Operation) {
	running := make(map[*history.Operation]int)
	for _, m := range s.events(ops, horizon) {
		switch {
		case !m.ends:
			slot, ok := s.call(m.op, horizon)
			if !ok {
				return undecided, nil
			}
			running[m.op] = slot
			continue
		case !s.limits.Spend(int64(len(s.now.list))):
			return undecided, nil
		}
		slot := running[m.op]
		delete(running, m.op)
		if !s.settle(slot) {
			return undecided, nil
		}
		if len(s.now.list) == 0 {
			if s.dropped {
				return undecided, nil
			}
			return illegal, m.op
		}
	}
	if s.versioned {
		return undecided, nil
	}
	return legal, nil
}

// events returns the relevant calls and returns in order.
func (s *sweep) events(ops []*history.Operation, horizon int64) []event {
	list := make([]event, 0, 2*len(ops))
	for _, op := range ops {
		open := isOpen(op, horizon)
		if op.Call > horizon || op.Outcome == history.Failed || op.Stale || open && (op.Kind == history.Get || refused(op)) {
			continue
		}
		list = append(list, event{at: op.Call, op: op})
		if !open {
			list = append(list, event{at: op.Return, op: op, ends: true})
			s.versioned = s.versioned || op.Result.Version != 0
		}
		s.versioned = s.versioned || op.Kind == history.CASVersion
	}
	slices.SortFunc(list, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	return list
}

func isOpen(op *history.Operation, horizon int64) bool {
	return op.Outcome == history.Unknown || op.Return > horizon
}

// call records that an operation is now pending. ok is false if too many operations are pending.
func (s *sweep) call(op *history.Operation, horizon int64) (slot int, ok bool) {
	open := isOpen(op, horizon)
	m := s.move(op, open)
	if open {
		kind, known := s.kinds[m]
		if !known {
			kind = len(s.open)
			s.kinds[m] = kind
			s.open, s.called = append(s.open, m), append(s.called, 0)
		}
		s.called[kind]++
		return 0, true
	}
	slot = slots{^s.busy[0], ^s.busy[1]}.first()
	if slot == maxSlots {
		return 0, false
	}
	s.moves[slot], s.busy = m, s.busy.with(slot)
	if m.need == anything {
		s.blind = s.blind.with(slot)
	}
	if m.set == unchanged {
		s.readers[m.need] = s.readers[m.need].with(slot)
	}
	return slot, true
}

// move returns the effect of an operation, given its response if it has one.
func (s *sweep) move(op *history.Operation, open bool) move {
	r := &op.Result
	switch op.Kind {
	case history.Put:
		return move{anything, s.names.id(op.Value)}
	case history.Erase:
		switch {
		case open, r.FoundUnknown:
			return move{anything, 0}
		case r.Found:
			return move{something, 0}
		}
		return move{0, unchanged}
	}
	if open || r.Swapped {
		after := s.names.id(op.Value)
		switch op.Kind {
		case history.PutIfAbsent:
			return move{0, after}
		case history.CASValue:
			return move{s.names.id(op.ExpectValue), after}
		}
		return move{something, after}
	}
	switch {
	case !r.Found && op.Kind == history.PutIfAbsent, r.Found && op.Kind == history.CASValue && r.Value == op.ExpectValue:
		return move{impossible, unchanged} // did not swap although the condition held
	case !r.Found:
		return move{0, unchanged}
	}
	return move{s.names.id(r.Value), unchanged}
}

// settle processes the return of the operation in a slot, and keeps only the points at which that
// operation has taken effect. It returns false if a bound was hit.
func (s *sweep) settle(slot int) bool {
	s.next.clear()
	for i := range s.seen {
		s.seen[i].clear()
	}
	s.fewest, s.enough = math.MaxInt, math.MaxInt
	for _, p := range s.now.list {
		s.fewest = min(s.fewest, total(p.used))
	}
	for _, p := range s.now.list {
		s.visit(p, slot)
	}
	for level := 0; level < len(s.seen); level++ {
		if level > s.enough {
			s.dropped = s.dropped || len(s.seen[level].list) > 0
			continue
		}
		for i := 0; i < len(s.seen[level].list); i++ {
			if len(s.next.list) >= s.width {
				s.dropped = true
				break
			}
			before := s.steps
			s.expand(s.seen[level].list[i], slot, level)
			if !s.limits.Spend(1+before-s.steps) || s.steps < 0 || int64(len(s.seen[level].list)+len(s.next.list))*int64(256+4*len(s.open)) > s.memory {
				return false
			}
		}
		s.dropped = s.dropped || s.seen[level].dropped
	}
	s.dropped = s.dropped || s.next.dropped
	s.busy, s.blind = s.busy.without(slot), s.blind.without(slot)
	if m := s.moves[slot]; m.set == unchanged {
		s.readers[m.need] = s.readers[m.need].without(slot)
	}
	s.now, s.next = s.next, s.now
	return true
}

// expand tries each operation that may take effect next.
func (s *sweep) expand(p possibility, slot, level int) {
	for left := s.busy.minus(p.done); left != (slots{}); {
		other := left.first()
		left = left.without(other)
		if m := s.moves[other]; m.set != unchanged {
			s.take(p, m, other, slot)
		}
	}
	if level >= s.enough {
		s.dropped = s.dropped || len(s.open) > 0
		return
	}
	for kind, m := range s.open {
		if m.set == p.state {
			continue
		}
		q := p
		if !s.endless {
			if q.used = use(p.used, kind, s.called[kind]); q.used == nil {
				continue
			}
		}
		s.take(q, m, maxSlots, slot)
	}
}

// use returns a copy of used with one more operation of the given kind, or nil if all called
// operations of that kind have been used.
func use(used []uint32, kind int, called uint32) []uint32 {
	if kind < len(used) && used[kind] == called {
		return nil
	}
	more := make([]uint32, max(len(used), kind+1))
	copy(more, used)
	more[kind]++
	return more
}

// take applies an operation. at is its slot, or maxSlots if its outcome is unknown.
func (s *sweep) take(p possibility, m move, at, returning int) {
	s.steps--
	after, ok := m.from(p.state)
	if !ok {
		return
	}
	p.state = after
	if at != maxSlots {
		p.done = p.done.with(at)
	}
	if m.need == anything {
		p.optional = p.optional.union(s.blind)
	}
	s.visit(p, returning)
}

func (s *sweep) visit(p possibility, returning int) {
	p.done = p.done.union(s.readers[p.state])
	p.optional = p.optional.minus(p.done)
	level := total(p.used) - s.fewest
	if p.done.has(returning) {
		p.done = p.done.without(returning)
		s.found(p, level)
		return
	}
	for len(s.seen) <= level {
		s.seen = append(s.seen, possibilities{})
		s.seen[len(s.seen)-1].clear()
	}
	if s.seen[level].add(p) && p.optional.has(returning) {
		p.optional = p.optional.without(returning)
		s.found(p, level)
	}
}

func (s *sweep) found(p possibility, level int) {
	s.next.add(p)
	if s.slack < math.MaxInt {
		s.enough = min(s.enough, level+s.slack)
	}
}
