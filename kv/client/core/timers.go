package core

import "github.com/holdfastdb/holdfast/kv/env"

// timer is the time at which Tick next handles an operation, or the session of a group.
type timer struct {
	// at is env.Never while the timer is stopped.
	at env.Instant
	// id breaks ties, which makes the order deterministic.
	id    uint64
	index int
	op    *op
	group *group
}

func (t *timer) before(other *timer) bool {
	return t.at < other.at || t.at == other.at && t.id < other.id
}

// timers is a binary heap of running timers.
type timers []*timer

// next returns the time of the first timer.
func (h timers) next() env.Instant {
	if len(h) == 0 {
		return env.Never
	}
	return h[0].at
}

// set starts or reschedules a timer. env.Never stops it.
func (h *timers) set(t *timer, at env.Instant) {
	before := t.at
	t.at = at
	switch {
	case before == at:
	case before == env.Never:
		t.index = len(*h)
		*h = append(*h, t)
		h.fix(t.index)
	case at == env.Never:
		i, last := t.index, len(*h)-1
		h.swap(i, last)
		(*h)[last] = nil
		*h = (*h)[:last]
		if i < last {
			h.fix(i)
		}
	default:
		h.fix(t.index)
	}
}

func (h timers) swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

// fix restores the heap order after the timer at index i has changed.
func (h timers) fix(i int) {
	for parent := (i - 1) / 2; i > 0 && h[i].before(h[parent]); parent = (i - 1) / 2 {
		h.swap(i, parent)
		i = parent
	}
	for {
		child := 2*i + 1
		if child+1 < len(h) && h[child+1].before(h[child]) {
			child++
		}
		if child >= len(h) || !h[child].before(h[i]) {
			return
		}
		h.swap(i, child)
		i = child
	}
}
