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
// when all operations on some values are removed. Then the copies of each repeated value are
// matched in the order of their operations. If that matching has no violation, it proves the
// history correct. Otherwise another matching might, and the search decides.
func checkQueue(c *checking, ops []*Operation) decision {
	q := newQueueHistory(ops)
	unique := make([]queueItem, 0, len(q.values))
	var guessed []queueItem
	repeats := false
	for i := range q.values {
		v := &q.values[i]
		if d := v.checkSupply(); d.core != nil {
			return d
		}
		if len(v.enqueues) == 1 {
			unique = v.match(unique)
		} else {
			guessed, repeats = v.match(guessed), true
		}
	}
	if d := q.violation(unique); d.core != nil || !repeats {
		return d
	}
	if !slices.ContainsFunc(guessed, queueItem.backwards) && q.violation(append(unique, guessed...)).core == nil {
		return decision{}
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

// match pairs the enqueues of the value with its dequeues in the order of their calls, and appends
// the pairs to items. It assumes that no more unknown enqueues took effect than the dequeues need.
func (v *queueValue) match(items []queueItem) []queueItem {
	needed := len(v.dequeues)
	for _, o := range v.enqueues {
		if o.answered() {
			needed--
		}
	}
	dequeues := v.dequeues
	for _, o := range v.enqueues {
		if !o.answered() {
			if needed--; needed < 0 {
				continue
			}
		}
		item := queueItem{enqueue: o, leaves: Never}
		if len(dequeues) > 0 {
			item.dequeue, item.leaves, dequeues = dequeues[0], dequeues[0].Call, dequeues[1:]
		}
		items = append(items, item)
	}
	return items
}
