package objects

import (
	"fmt"
	"sort"
)

// eventualCounter checks that each final read is the sum of the additions that were acknowledged
// before it began and of any subset of the other additions that were called before it returned.
// Final reads need not agree, because an addition with an unknown outcome may take effect at any
// time. The other reads may be stale, but must lie in the range of the attempted additions.
func eventualCounter(c *checking, ops []*Operation, finals *finalReads) decision {
	if d := counterAttempted(ops); d.core != nil {
		return d
	}
	var expected *counterOutcomes
	converged, undecided := false, false
	for _, o := range ops {
		if !finals.includes(o) {
			continue
		}
		if expected == nil || !expected.appliesTo(o) {
			expected = newCounterOutcomes(ops, o)
			if !c.budget.Spend(int64(len(ops) / eventualScansPerStep)) {
				return decision{undecided: true}
			}
		}
		possible, decided := expected.sums.has(c, o.Number-expected.acknowledged)
		if decided && !possible {
			return violation(expected.explain(o), o)
		}
		converged, undecided = converged || finals.settled(o), undecided || !decided
	}
	if !converged {
		return c.lacksFinalRead()
	}
	return decision{undecided: undecided}
}

// eventualScansPerStep is the number of operations that a pass over the history can look at in one
// step of the budget.
const eventualScansPerStep = 32

// counterAttempted finds a read whose value no additions that began before its return can reach.
func counterAttempted(ops []*Operation) decision {
	amounts := summarizeAmounts(ops)
	if amounts.overflow {
		return decision{}
	}
	called := make([]counterSums, len(ops)+1)
	for i, o := range ops {
		called[i+1] = called[i]
		if o.Action == Add {
			called[i+1].add(o.Number)
		}
	}
	for _, o := range ops {
		if o.Action != Count {
			continue
		}
		s := called[sort.Search(len(ops), func(i int) bool { return o.before(ops[i]) })]
		if o.Number < -s.down || o.Number > s.up {
			return violation(fmt.Sprintf("the counter was %d, but the additions attempted up to that read can only make it %s",
				o.Number, counterRange(-s.down, s.up)), o)
		}
		if d := counterMultiple(o, amounts.unit); d.core != nil {
			return d
		}
	}
	return decision{}
}

// counterOutcomes describes the values that a final read may return.
type counterOutcomes struct {
	acknowledged int64
	// sums holds the subset sums of the additions that the read may include, and optional their
	// count.
	sums     *subsetSums
	optional int
	// A later read has the same outcomes if it is called no later than nextReturn, and returns at
	// or after lastCall and before nextCall.
	nextReturn, lastCall, nextCall int64
}

func newCounterOutcomes(ops []*Operation, read *Operation) *counterOutcomes {
	out := &counterOutcomes{nextReturn: Never, lastCall: read.Call, nextCall: Never}
	var amounts []int64
	for _, o := range ops {
		switch {
		case o.Action != Add:
		case o.before(read):
			out.acknowledged += o.Number
		case read.before(o):
			out.nextCall = min(out.nextCall, o.Call)
		default:
			amounts = append(amounts, o.Number)
			out.nextReturn, out.lastCall = min(out.nextReturn, o.Return), max(out.lastCall, o.Call)
		}
	}
	out.sums, out.optional = newSubsetSums(amounts), len(amounts)
	return out
}

func (out *counterOutcomes) appliesTo(read *Operation) bool {
	return read.Call <= out.nextReturn && out.lastCall <= read.Return && read.Return < out.nextCall
}

func (out *counterOutcomes) explain(read *Operation) string {
	why := fmt.Sprintf("a final read returned %d, but the acknowledged additions sum to %d", read.Number, out.acknowledged)
	switch out.optional {
	case 0:
		return why
	case 1:
		return why + ", and the one unacknowledged addition does not account for the difference"
	}
	return fmt.Sprintf("%s, and no subset of the %d unacknowledged additions accounts for the difference", why, out.optional)
}
