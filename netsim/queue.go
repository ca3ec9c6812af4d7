package netsim

import "github.com/holdfastdb/holdfast/kv/env"

// entry is an element of the event queue.
type entry struct {
	at     env.Instant
	seq    uint64
	record *record
}

func (e *entry) before(o *entry) bool {
	return e.at < o.at || (e.at == o.at && e.seq < o.seq)
}

// record is a queued event. Its kind determines which fields are used.
type record struct {
	kind    Kind
	lane    env.Lane
	channel env.Channel
	dup     bool
	from    env.NodeID
	p       *Process // the process concerned
	l       *link    // the link of a message
	inc     uint64   // the incarnation or timer generation that the event is for
	ordinal uint64   // of a message on its link
	hash    uint64   // of the payload when it was sent
	payload []byte
	fn      func()
	call    func(env.Program)
	job     env.Job
}

// queue orders events by (virtual time, sequence). It reuses records, so that it does not allocate
// once it has reached its working size.
type queue struct {
	// planned holds the World.At functions and the timers, and events holds everything else.
	// Thousands of planned events often wait for a long time, and in a single heap they would slow
	// down the many short-lived events.
	planned, events heap
	free            []*record
	count           uint64
}

func (q *queue) len() int { return len(q.planned) + len(q.events) }

// first returns the heap that holds the earliest event.
func (q *queue) first() *heap {
	if len(q.events) == 0 || len(q.planned) > 0 && q.planned[0].before(&q.events[0]) {
		return &q.planned
	}
	return &q.events
}

// push adds an event; it copies the record.
func (q *queue) push(at env.Instant, r *record) {
	var kept *record
	if n := len(q.free); n > 0 {
		kept, q.free = q.free[n-1], q.free[:n-1]
	} else {
		kept = new(record)
	}
	*kept = *r
	q.count++
	h := &q.events
	if r.kind == KindAt || r.kind == KindTimer {
		h = &q.planned
	}
	*h = append(*h, entry{at: at, seq: q.count, record: kept})
	h.up(len(*h) - 1)
}

// pop removes the first event if it is due by the limit; otherwise the record is nil. The caller
// hands the record back with release.
func (q *queue) pop(limit env.Instant) (env.Instant, *record) {
	h := q.first()
	if len(*h) == 0 || (*h)[0].at > limit {
		return 0, nil
	}
	top, last := (*h)[0], len(*h)-1
	moved := (*h)[last]
	*h = (*h)[:last]
	if last > 0 {
		h.down(moved)
	}
	return top.at, top.record
}

// release returns an unused record to the free list.
func (q *queue) release(r *record) {
	*r = record{}
	q.free = append(q.free, r)
}

// heap is a 4-ary heap.
type heap []entry

func (h heap) up(i int) {
	e := h[i]
	for i > 0 {
		parent := (i - 1) / 4
		if !e.before(&h[parent]) {
			break
		}
		h[i] = h[parent]
		i = parent
	}
	h[i] = e
}

// down replaces the root with e and sifts it down.
func (h heap) down(e entry) {
	i, n := 0, len(h)
	for {
		first := 4*i + 1
		if first >= n {
			break
		}
		children := h[first:min(first+4, n)]
		least := 0
		for c := 1; c < len(children); c++ {
			if children[c].before(&children[least]) {
				least = c
			}
		}
		if !children[least].before(&e) {
			break
		}
		h[i] = children[least]
		i = first + least
	}
	h[i] = e
}

// fifo is a queue that reuses its memory.
type fifo[T any] struct {
	items []T
	head  int
}

func (f *fifo[T]) len() int { return len(f.items) - f.head }

func (f *fifo[T]) put(v T) {
	if f.head > 32 && f.head > len(f.items)/2 {
		n := copy(f.items, f.items[f.head:])
		clear(f.items[n:])
		f.items, f.head = f.items[:n], 0
	}
	f.items = append(f.items, v)
}

// take removes the oldest item. The queue must not be empty.
func (f *fifo[T]) take() T {
	var zero T
	v := f.items[f.head]
	f.items[f.head] = zero
	f.head++
	if f.head == len(f.items) {
		f.items, f.head = f.items[:0], 0
	}
	return v
}

// all returns the items, oldest first.
func (f *fifo[T]) all() []T { return f.items[f.head:] }

func (f *fifo[T]) reset() {
	clear(f.items)
	f.items, f.head = f.items[:0], 0
}
