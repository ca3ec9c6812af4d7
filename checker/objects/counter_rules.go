package objects

import (
	"cmp"
	"container/heap"
	"fmt"
)

// counterEvent is the call or the return of an operation.
type counterEvent struct {
	op       int32
	returned bool
}

// counterEvents returns the calls and returns of the operations in time order.
func counterEvents(ops []*Operation) []counterEvent {
	returns := make([]timedIndex, 0, len(ops))
	for i, o := range ops {
		if o.answered() {
			returns = append(returns, timedIndex{o.Return, i})
		}
	}
	sortByTime(returns)
	events := make([]counterEvent, 0, len(ops)+len(returns))
	for i, o := range ops {
		for ; len(returns) > 0 && returns[0].time < o.Call; returns = returns[1:] {
			events = append(events, counterEvent{int32(returns[0].index), true})
		}
		events = append(events, counterEvent{int32(i), false})
	}
	for _, r := range returns {
		events = append(events, counterEvent{int32(r.index), true})
	}
	return events
}

// counterSums holds the sum of some positive amounts and the magnitude of some negative amounts.
type counterSums struct{ up, down int64 }

func (s *counterSums) add(amount int64) {
	s.up, s.down = s.up+max(amount, 0), s.down-min(amount, 0)
}

// counterRead holds the additions that a read must include, and those that it may include.
type counterRead struct {
	op        *Operation
	must, may counterSums
	// previous is the last read to be called among those that had returned before this one began.
	previous *counterRead
}

// counterBounds finds a read that lies outside the range of the possible values, or that is further
// from the previous read than the additions in between can explain. All amounts are multiples of
// unit.
func counterBounds(ops []*Operation, events []counterEvent, unit uint64) decision {
	var called, returned counterSums
	var latest *counterRead
	reads := make([]counterRead, len(ops))
	for _, e := range events {
		switch o, r := ops[e.op], &reads[e.op]; {
		case o.Action == Add && e.returned:
			returned.add(o.Number)
		case o.Action == Add:
			called.add(o.Number)
		case !e.returned:
			*r = counterRead{op: o, must: returned, previous: latest}
		default:
			r.may = called
			if d := r.check(unit); d.core != nil {
				return d
			}
			if latest == nil || o.Call > latest.op.Call {
				latest = r
			}
		}
	}
	return decision{}
}

func (r *counterRead) check(unit uint64) decision {
	value := r.op.Number
	if low, high := r.must.up-r.may.down, r.may.up-r.must.down; value < low || value > high {
		return violation(fmt.Sprintf("the counter was %d, but all that had been added by then makes %s", value, counterRange(low, high)), r.op)
	}
	if d := counterMultiple(r.op, unit); d.core != nil || r.previous == nil {
		return d
	}
	p := r.previous
	low := max(0, r.must.up-p.may.up) - (r.may.down - p.must.down)
	high := r.may.up - p.must.up - max(0, r.must.down-p.may.down)
	if change := value - p.op.Number; change < low || change > high {
		return violation(fmt.Sprintf("the counter went from %d to %d, but the additions between the two reads change it by %s",
			p.op.Number, value, counterRange(low, high)), p.op, r.op)
	}
	return decision{}
}

// counterMultiple checks that a read returned a multiple of the unit of all amounts.
func counterMultiple(read *Operation, unit uint64) decision {
	if unit > 1 && magnitude(read.Number)%unit != 0 {
		return violation(fmt.Sprintf("the counter was %d, but every addition is a multiple of %d", read.Number, unit), read)
	}
	return decision{}
}

func counterRange(low, high int64) string {
	if low == high {
		return fmt.Sprint(low)
	}
	return fmt.Sprintf("%d to %d", low, high)
}

// counterBacklog checks a counter that only grows, once all numbers are multiplied by sign, and
// that has passed counterBounds. It tracks the lowest value that the counter can have if additions
// may take effect in pieces: an addition is delayed until it returns, unless a read needs it
// earlier, and a read takes the additions that return first. No order keeps the counter lower, so a
// read that begins above its own value is a violation.
//
// If all amounts are equal, no addition is split and the result is a linearization.
func counterBacklog(ops []*Operation, events []counterEvent, sign int64) decision {
	var value int64
	var witness *Operation // the last read that raised the value
	left := make([]int64, len(ops))
	var pending earliestFirst // the additions, by their returns
	for _, e := range events {
		switch o := ops[e.op]; {
		case o.Action == Add && !e.returned:
			left[e.op] = sign * o.Number
			heap.Push(&pending, timedIndex{o.Return, int(e.op)})
		case o.Action == Add:
			value, left[e.op] = value+left[e.op], 0
		case !e.returned && sign*o.Number < value:
			bound := "least"
			if sign < 0 {
				bound = "most"
			}
			return violation(fmt.Sprintf("the counter was %d, but earlier reads and the additions after them make it at %s %d",
				o.Number, bound, sign*value), cmp.Or(witness, o), o)
		case e.returned:
			for value < sign*o.Number {
				first := pending[0].index
				piece := min(left[first], sign*o.Number-value)
				value, left[first], witness = value+piece, left[first]-piece, o
				if left[first] == 0 {
					heap.Pop(&pending)
				}
			}
		}
		for pending.Len() > 0 && left[pending[0].index] == 0 {
			heap.Pop(&pending)
		}
	}
	return decision{}
}
