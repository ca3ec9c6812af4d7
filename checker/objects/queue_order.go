package objects

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"
)

// queueItem is one stay of a value in the queue. The value is certainly in the queue after its
// enqueue returns and before leaves.
type queueItem struct {
	// dequeue is the answered dequeue or drain that returned the value, or nil.
	enqueue, dequeue *Operation
	// leaves is the call of the operation that removes the value, or Never.
	leaves int64
}

// queueTimeline is the items of a queue, sorted by the return of their enqueue.
type queueTimeline struct {
	items    []queueItem
	enqueued []int64
	// slowest[i] is the index of the item among items[:i+1] that leaves last.
	slowest []int32
	// unknown are the dequeues and drains with an unknown outcome, by Call.
	unknown []*Operation
}

// check decides a queue in O(n log n) time, given that no item is dequeued before it is enqueued.
// Such a history is linearizable unless one of two things happens (Henzinger, Sezgin and Vafeiadis,
// "Aspect-Oriented Linearizability Proofs"; Lee and Mathur, "Efficient Decrease-and-Conquer
// Linearizability Monitoring"):
//
//   - A value is dequeued while a value that was enqueued before it is certainly in the queue.
//   - An operation finds the queue empty, although at each instant of the operation some value is
//     certainly in the queue.
func (t *queueTimeline) check(empties []*Operation) decision {
	if d := t.checkOrder(); d.core != nil {
		return d
	}
	return t.checkEmpties(empties)
}

// newQueueTimeline sorts the items, and gives those that nobody saw to the unknown dequeues. The
// earlier an item was enqueued, the earlier both conditions need it gone. It is therefore optimal
// to give the k-th unseen item to the k-th unknown dequeue, and all that remain to the first
// unknown drain.
func newQueueTimeline(items []queueItem, unknown []*Operation) *queueTimeline {
	order := make([]timedIndex, len(items))
	for i, it := range items {
		order[i] = timedIndex{it.enqueue.Return, i}
	}
	sortByTime(order)
	n := len(items)
	t := &queueTimeline{items: make([]queueItem, n), enqueued: make([]int64, n), slowest: make([]int32, n), unknown: unknown}
	slowest := 0
	for i, o := range order {
		it := items[o.index]
		if it.dequeue == nil && len(unknown) > 0 {
			it.leaves = unknown[0].Call
			if unknown[0].Action != Drain {
				unknown = unknown[1:]
			}
		}
		t.items[i] = it
		if it.leaves > t.items[slowest].leaves {
			slowest = i
		}
		t.enqueued[i], t.slowest[i] = o.time, int32(slowest)
	}
	return t
}

// lastToLeave returns the index of the item that leaves last among those whose enqueue returned
// before the given time, or -1 if there is none.
func (t *queueTimeline) lastToLeave(time int64) int {
	n, _ := slices.BinarySearch(t.enqueued, time)
	if n == 0 {
		return -1
	}
	return int(t.slowest[n-1])
}

// checkOrder finds a value that overtook another one.
func (t *queueTimeline) checkOrder() decision {
	for _, second := range t.items {
		if second.dequeue == nil {
			continue
		}
		i := t.lastToLeave(second.enqueue.Call)
		if i < 0 || t.items[i].leaves <= second.dequeue.Return {
			continue
		}
		first := t.items[i]
		a, b := quote(first.enqueue.Value), quote(second.enqueue.Value)
		if first.dequeue != nil {
			why := fmt.Sprintf("the queue reordered two values: %s was enqueued before %s, but dequeued after it", a, b)
			return violation(why, first.enqueue, second.enqueue, second.dequeue, first.dequeue)
		}
		d := violation(fmt.Sprintf("%s was lost: it was enqueued before %s, but only %s was dequeued", a, b, b), first.enqueue, second.enqueue, second.dequeue)
		return t.explainUnknown(d, i, second.dequeue.Return)
	}
	return decision{}
}

// checkEmpties finds an operation that cannot have seen an empty queue.
func (t *queueTimeline) checkEmpties(empties []*Operation) decision {
	// A drain finds the queue empty only after all of its values were enqueued.
	filled := map[*Operation]*Operation{}
	for _, it := range t.items {
		if o := it.dequeue; o != nil && o.Action == Drain && it.enqueue.Call > cmp.Or(filled[o], o).Call {
			filled[o] = it.enqueue
		}
	}
	// busy are the maximal open intervals in which the queue is certainly not empty.
	type interval struct{ from, to int64 }
	var busy []interval
	for i, it := range t.items {
		if n := len(busy); n > 0 && t.enqueued[i] < busy[n-1].to {
			busy[n-1].to = max(busy[n-1].to, it.leaves)
		} else if t.enqueued[i] < it.leaves {
			busy = append(busy, interval{t.enqueued[i], it.leaves})
		}
	}
	for _, o := range empties {
		start := cmp.Or(filled[o], o)
		n := sort.Search(len(busy), func(i int) bool { return busy[i].from >= start.Call })
		if n > 0 && o.Return < busy[n-1].to {
			return t.explainEmpty(o, start)
		}
	}
	return decision{}
}

// explainEmpty names the fewest values that keep the queue busy from the call of start until the
// return of o.
func (t *queueTimeline) explainEmpty(o, start *Operation) decision {
	d := decision{core: []*Operation{o, start}}
	var values []string
	count, unseen := 0, -1
	for time := start.Call; time <= o.Return; count++ {
		i := t.lastToLeave(time)
		it := t.items[i]
		time = it.leaves
		if it.dequeue == nil {
			unseen = i
		}
		if count < queueMaxListed {
			values = append(values, quote(it.enqueue.Value))
			d.core = append(d.core, it.enqueue, cmp.Or(it.dequeue, o))
		}
	}
	found := "a dequeue found the queue empty"
	if o.Action == Drain {
		found = "a drain emptied the queue"
	}
	switch {
	case count == 1 && unseen >= 0:
		d.why = fmt.Sprintf("%s was lost: it was enqueued and never dequeued, but %s", values[0], found)
	case count == 1:
		d.why = fmt.Sprintf("%s, but %s was certainly still in it", found, values[0])
	case count > len(values):
		values = append(values, fmt.Sprintf("%d more", count-len(values)))
		fallthrough
	default:
		d.why = fmt.Sprintf("%s, but at all times it certainly held one of these values: %s", found, strings.Join(values, ", "))
	}
	if unseen >= 0 {
		return t.explainUnknown(d, unseen, min(o.Return, t.items[unseen].leaves-1))
	}
	return d
}

// explainUnknown adds to a finding why the unknown dequeues that were called by the deadline do not
// account for the unseen item i: the unseen items before it need all of them.
func (t *queueTimeline) explainUnknown(d decision, i int, deadline int64) decision {
	n := sort.Search(len(t.unknown), func(k int) bool { return t.unknown[k].Call > deadline })
	if n == 0 {
		return d
	}
	missing, listed := 1, min(n, queueMaxListed)
	for _, it := range slices.Backward(t.items[:i]) {
		if it.dequeue == nil {
			missing++
			if missing <= listed+1 {
				d.core = append(d.core, it.enqueue)
			}
		}
	}
	d.core = append(d.core, t.unknown[n-listed:n]...)
	d.why += fmt.Sprintf(" (%d values are missing by then, and dequeues with an unknown outcome account for at most %d, so another of these values may be at fault)", missing, n)
	return d
}
