package objects

import (
	"cmp"
	"fmt"
	"slices"
)

// checkQueue decides a queue. If each value is enqueued at most once, it is clear which enqueue
// each dequeue matches, and the check is exact.
//
// If values repeat, the unique values are checked by themselves, since a history stays linearizable
// when all operations on some values are removed. Then a matching of the repeated values is
// guessed. If that matching has no violation, it proves the history correct. Otherwise another
// matching might, and the search decides.
func checkQueue(c *checking, ops []*Operation) decision {
	q := newQueueHistory(ops)
	items := make([]queueItem, 0, len(q.values))
	var repeated []*queueValue
	for i := range q.values {
		v := &q.values[i]
		switch d := v.checkSupply(); {
		case d.core != nil:
			return d
		case len(v.enqueues) > 1:
			repeated = append(repeated, v)
		case len(v.dequeues) > 0:
			items = append(items, queueItem{v.enqueues[0], v.dequeues[0], v.dequeues[0].Call})
		case v.enqueues[0].answered(): // an unknown enqueue that nobody saw need not have happened
			items = append(items, queueItem{v.enqueues[0], nil, Never})
		}
	}
	unique := newQueueTimeline(items, q.unknown)
	if d := unique.check(q.empties); d.core != nil || len(repeated) == 0 {
		return d
	}
	if guessed, ok := guessQueueItems(repeated, unique, q.empties); ok {
		if newQueueTimeline(append(items, guessed...), q.unknown).check(q.empties).core == nil {
			return decision{}
		}
	}
	return c.search(ops)
}

// queueHistory is the operations on one queue, grouped by their role.
type queueHistory struct {
	values []queueValue
	// empties are the answered operations that found the queue empty, including drains.
	empties []*Operation
	// unknown are the dequeues and drains with an unknown outcome, by Call.
	unknown []*Operation
}

// queueValue is a value with the operations that enqueued it and that returned it, by Call.
type queueValue struct {
	value              string
	enqueues, dequeues []*Operation
}

func newQueueHistory(ops []*Operation) *queueHistory {
	q := &queueHistory{values: make([]queueValue, 0, len(ops)/2)}
	index := make(map[string]int32, len(ops)/2)
	find := func(value string) *queueValue {
		i, exists := index[value]
		if !exists {
			i, index[value] = int32(len(q.values)), int32(len(q.values))
			q.values = append(q.values, queueValue{value: value})
		}
		return &q.values[i]
	}
	add := func(list *[]*Operation, i int) { *list = appendOperation(*list, ops, i) }
	for i, o := range ops {
		switch {
		case o.Action == Enqueue:
			add(&find(o.Value).enqueues, i)
		case !o.answered():
			q.unknown = append(q.unknown, o)
		case o.Action == Drain:
			for _, v := range o.Values {
				add(&find(v).dequeues, i)
			}
			q.empties = append(q.empties, o)
		case o.Yes:
			add(&find(o.Value).dequeues, i)
		default:
			q.empties = append(q.empties, o)
		}
	}
	return q
}

// appendOperation appends ops[i] to a list. Most lists have one operation, and borrow its slot in
// ops to avoid an allocation.
func appendOperation(list, ops []*Operation, i int) []*Operation {
	if list == nil {
		return ops[i : i+1 : i+1]
	}
	return append(list, ops[i])
}

// queueMaxListed is the largest number of similar operations or values that a finding lists.
const queueMaxListed = 5

// checkSupply finds a time by which the value had been dequeued more often than enqueued.
func (v *queueValue) checkSupply() decision {
	dequeues := v.dequeues
	if len(dequeues) > 1 {
		dequeues = slices.SortedStableFunc(slices.Values(dequeues), compareReturns)
	}
	for n, o := range dequeues {
		if n < len(v.enqueues) && !o.before(v.enqueues[n]) {
			continue
		}
		switch {
		case len(v.enqueues) == 0:
			return violation(fmt.Sprintf("%s was taken from the queue, but nobody had added it", quote(v.value)), o)
		case n == 0:
			return violation(fmt.Sprintf("%s was taken from the queue before it was added", quote(v.value)), o, v.enqueues[0])
		case len(v.enqueues) == 1:
			return violation(fmt.Sprintf("%s was taken from the queue twice, but added once", quote(v.value)), v.enqueues[0], dequeues[0], o)
		}
		from := max(0, n-queueMaxListed)
		why := fmt.Sprintf("%s was duplicated: it had been dequeued %d times when it had been enqueued only %s", quote(v.value), n+1, queueTimes(n))
		return violation(why, slices.Concat(v.enqueues[from:n], dequeues[from:n+1])...)
	}
	return decision{}
}

func compareReturns(a, b *Operation) int { return cmp.Compare(a.Return, b.Return) }

func queueTimes(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}
