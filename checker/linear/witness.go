package linear

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// A store whose responses report the log position at which they were decided (Result.Partition and
// Index) thereby proposes a linear order. Verifying an order is much easier than finding one: if
// the proposed order agrees with real time and with every response, the key is linearizable, no
// matter where the order came from. Otherwise nothing is concluded, and the search decides.

// placed is an operation at its place in the proposed order.
type placed struct {
	op *history.Operation
	// index is the operation's position, on the same scale as versions.
	index uint64
	ret   int64
}

// witnessed reports whether the order that the responses propose is a linear order of one key's
// operations.
func witnessed(ops []*history.Operation) bool {
	order, open, ok := propose(ops)
	if !ok {
		return false
	}
	slices.SortStableFunc(order, func(a, b placed) int {
		// A read at an index sees the write at that index.
		return cmp.Or(cmp.Compare(a.index, b.index), cmp.Compare(isRead(a.op), isRead(b.op)), cmp.Compare(a.op.Call, b.op.Call))
	})
	state := witnessState{open: open}
	for i := range order {
		p := &order[i]
		state.prepare(p.op)
		if p.ret < state.called {
			return false // it returned before an operation earlier in the order was called
		}
		state.called = max(state.called, p.op.Call)
		if !state.apply(p) {
			return false
		}
	}
	return true
}

func isRead(op *history.Operation) int {
	if op.Kind == history.Get {
		return 1
	}
	return 0
}

// unplaced holds the open operations whose position no response reveals, in call order. One is
// used wherever a response cannot be explained without it. The rest count as never having taken
// effect.
type unplaced struct {
	deletions, writes []*history.Operation
}

// propose places every operation that got a response. It also places every open write whose value
// appears in a response, at the version under which it was seen.
func propose(ops []*history.Operation) (order []placed, open unplaced, ok bool) {
	seenAt := make(map[string]uint64)
	partition, offset := uint64(0), history.Offset(ops)
	for _, op := range ops {
		if op.Outcome != history.OK || op.Stale {
			continue
		}
		r := &op.Result
		if r.Index == 0 || r.FoundUnknown || partition != 0 && r.Partition != partition {
			return nil, open, false
		}
		partition = r.Partition
		order = append(order, placed{op: op, index: r.Index + offset, ret: op.Return})
		if value, saw := op.Observed(); saw {
			seenAt[value] = r.Version
		}
	}
	for _, op := range ops {
		if op.Outcome != history.Unknown {
			continue
		}
		at := seenAt[op.Value]
		switch {
		case op.Kind == history.Erase:
			open.deletions = append(open.deletions, op)
		case op.Kind.CarriesValue() && at != 0:
			order = append(order, placed{op: op, index: at, ret: history.Never})
		case op.Kind == history.Put, op.Kind == history.PutIfAbsent:
			open.writes = append(open.writes, op)
		}
	}
	return order, open, true
}

// witnessState is a key's state during the replay of a proposed order.
type witnessState struct {
	found   bool
	value   string
	version uint64
	// last is the index of the last write, even if the key has been deleted since.
	last uint64
	// called is the latest call so far: whatever comes next must return after it.
	called int64
	open   unplaced
}

// prepare applies an open operation if the next response needs one: a delete before a response
// that shows the key absent, or a write before a delete that found the key. It picks the operation
// that was called first, which constrains the remaining order least.
func (s *witnessState) prepare(op *history.Operation) {
	r := &op.Result
	responded := op.Outcome == history.OK
	absent := responded && op.Kind != history.Put && !r.Found && !(r.Swapped && op.Kind != history.PutIfAbsent) ||
		!responded && op.Kind == history.PutIfAbsent
	switch {
	case s.found && absent && len(s.open.deletions) > 0:
		s.called = max(s.called, s.open.deletions[0].Call)
		s.open.deletions = s.open.deletions[1:]
		s.found = false
		s.last++ // the delete uses up a version, wherever it took effect
	case !s.found && responded && op.Kind == history.Erase && r.Found && len(s.open.writes) > 0:
		s.called = max(s.called, s.open.writes[0].Call)
		s.open.writes = s.open.writes[1:]
		s.found = true
		s.last++
	}
}

func (s *witnessState) apply(p *placed) bool {
	op := p.op
	r := &op.Result
	open := op.Outcome == history.Unknown
	switch {
	case op.Kind == history.Get, op.Kind.Conditional() && !open && !r.Swapped:
		if r.Found != s.found || s.found && (r.Value != s.value || r.Version != s.version) {
			return false
		}
		return op.Kind == history.Get || !s.matches(op)
	case op.Kind == history.Erase:
		if r.Found != s.found || p.index <= s.last || r.Version != 0 && r.Version != p.index {
			return false
		}
		s.found, s.last = false, p.index
		return true
	case op.Kind.Conditional() && !s.matches(op):
		return false
	}
	if p.index <= s.last || !open && r.Version != p.index {
		return false
	}
	s.found, s.value, s.version, s.last = true, op.Value, p.index, p.index
	return true
}

// matches reports whether a conditional write's condition holds.
func (s *witnessState) matches(op *history.Operation) bool {
	switch op.Kind {
	case history.CASVersion:
		return s.found && s.version == op.ExpectVersion
	case history.CASValue:
		return s.found && s.value == op.ExpectValue
	default:
		return !s.found
	}
}
