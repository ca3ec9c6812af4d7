package objects

import (
	"slices"
	"sort"
)

// queueGuess matches the enqueues and dequeues of repeated values. It uses the unique values and
// the empty queues as landmarks, to determine which copies of a value a dequeue can have returned.
type queueGuess struct {
	unique *queueTimeline
	// landmarks are sorted by time, which is the call of the enqueue or of the operation that found
	// the queue empty. Whatever was enqueued before landmarks[i].time has left by cleared[i].
	landmarks []timedIndex
	cleared   []int64
	items     []queueItem
}

// guessQueueItems returns a plausible matching, in which no item is dequeued before it is enqueued.
// It returns false if it finds no enqueue for some dequeue.
func guessQueueItems(repeated []*queueValue, unique *queueTimeline, empties []*Operation) ([]queueItem, bool) {
	g := &queueGuess{unique: unique}
	var returns []int64
	add := func(call, ret int64) {
		g.landmarks, returns = append(g.landmarks, timedIndex{call, len(returns)}), append(returns, ret)
	}
	for _, it := range unique.items {
		if it.dequeue != nil {
			add(it.enqueue.Call, it.dequeue.Return)
		}
	}
	for _, o := range empties {
		add(o.Call, o.Return)
	}
	sortByTime(g.landmarks)
	g.cleared = make([]int64, len(returns)+1)
	g.cleared[len(returns)] = Never
	for i, l := range slices.Backward(g.landmarks) {
		g.cleared[i] = min(g.cleared[i+1], returns[l.index])
	}
	for _, v := range repeated {
		if !g.match(v) {
			return nil, false
		}
	}
	return g.items, true
}

// tooEarly reports whether a dequeue returned before the value of an enqueue can have reached the
// head of the queue.
func (g *queueGuess) tooEarly(enqueue, dequeue *Operation) bool {
	i := g.unique.lastToLeave(enqueue.Call)
	return dequeue.before(enqueue) || i >= 0 && g.unique.items[i].leaves > dequeue.Return
}

// tooLate reports whether a dequeue was called after the value of an enqueue must have left.
func (g *queueGuess) tooLate(enqueue, dequeue *Operation) bool {
	return g.cleared[sort.Search(len(g.landmarks), func(i int) bool { return g.landmarks[i].time > enqueue.Return })] < dequeue.Call
}

// match gives each dequeue of a value the possible enqueue that returned first, and resorts to an
// unknown enqueue only if there is none. The other answered enqueues become unseen items.
func (g *queueGuess) match(v *queueValue) bool {
	future := v.enqueues
	var ready, unknown []*Operation // ready is sorted by Return
	for _, dequeue := range slices.SortedStableFunc(slices.Values(v.dequeues), compareReturns) {
		for ; len(future) > 0 && !g.tooEarly(future[0], dequeue); future = future[1:] {
			if o := future[0]; o.answered() {
				at, _ := slices.BinarySearchFunc(ready, o, compareReturns)
				ready = slices.Insert(ready, at, o)
			} else {
				unknown = append(unknown, o)
			}
		}
		for ; len(ready) > 0 && g.tooLate(ready[0], dequeue); ready = ready[1:] {
			g.items = append(g.items, queueItem{ready[0], nil, Never})
		}
		from := &ready
		if len(ready) == 0 {
			from = &unknown
		}
		if len(*from) == 0 {
			return false
		}
		g.items, *from = append(g.items, queueItem{(*from)[0], dequeue, dequeue.Call}), (*from)[1:]
	}
	for _, o := range slices.Concat(ready, future) {
		if o.answered() {
			g.items = append(g.items, queueItem{o, nil, Never})
		}
	}
	return true
}
