package reserve

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/raft"
)

// Operations gives access to the keys of a write without copying them.
type Operations interface {
	// Len returns the number of operations.
	Len() int
	// Key returns the key of an operation, or nil if the operation is of no concern to
	// reservations.
	Key(i int) []byte
}

// Write is the table's record of a write. The caller provides its memory, so that writes cost no
// allocation. It must not be copied while the write is delayed or in flight.
type Write struct {
	Group raft.GroupID
	// Reservation is the ID of the writer's own reservation, or 0.
	Reservation uint64
	Ops         Operations
	// ReadOnly is set if the keys are only locked and read.
	ReadOnly bool

	// partition is set while the write is in flight, in the list that prev and next belong to.
	partition  *partition
	prev, next *Write
	// awaitedBy are the claims that wait for the end of the write.
	awaitedBy []*claim
}

func (w *Write) writes() bool {
	for i := 0; i < w.Ops.Len() && !w.ReadOnly; i++ {
		if w.Ops.Key(i) != nil {
			return true
		}
	}
	return false
}

// delayedWrite is a write that waits for a reservation.
type delayedWrite struct {
	*Write
	waiting
	size    int
	proceed func()
	// hold is the Ticket.Hold of the reservation that the write waits for.
	hold time.Duration
}

// Admit starts a write and returns true, unless another reservation holds one of its keys (RES-1).
func (t *Table) Admit(w *Write) bool {
	p := t.partition(w.Group)
	if own := t.byID[w.Reservation]; own != nil && w.writes() {
		own.wrote = true
	}
	if t.holderOf(p, w) != nil {
		return false
	}
	p.start(w)
	return true
}

// Start starts a write regardless of reservations.
func (t *Table) Start(w *Write) { t.partition(w.Group).start(w) }

// Delay keeps a write that was not admitted. Turn starts it and calls proceed once its keys are
// free. Delay returns false if the table has no room for the write.
func (t *Table) Delay(now env.Instant, w *Write, size int, proceed func()) bool {
	full := len(t.delayed) >= t.limits.Writes || t.delayedBytes > 0 && t.delayedBytes+size > t.limits.Bytes
	if t.limits.Observer.If(limit.ReservationWrites, full) {
		return false
	}
	if r := t.byID[w.Reservation]; r != nil {
		r.commitDelayed = true
	}
	t.delayed = append(t.delayed, &delayedWrite{Write: w, waiting: t.arrive(now), size: size, proceed: proceed})
	t.delayedBytes += size
	return true
}

// End reports that a write has been applied or dropped. It does nothing unless the write is in
// flight.
func (t *Table) End(w *Write) {
	if w.partition == nil {
		return
	}
	if w.next != nil {
		w.next.prev = w.prev
	}
	if w.prev != nil {
		w.prev.next = w.next
	} else {
		w.partition.inFlight = w.next
	}
	for _, c := range w.awaitedBy {
		c.writes--
		if c.writes == 0 {
			t.report(c)
		}
	}
	w.partition, w.prev, w.next, w.awaitedBy = nil, nil, nil, nil
}

func (p *partition) start(w *Write) {
	w.partition, w.next = p, p.inFlight
	if w.next != nil {
		w.next.prev = w
	}
	p.inFlight = w
}

// holderOf returns a reservation that keeps a write from starting, or nil.
func (t *Table) holderOf(p *partition, w *Write) *reservation {
	if p.held.empty() {
		return nil
	}
	self := t.byID[w.Reservation]
	for i := range w.Ops.Len() {
		if key := w.Ops.Key(i); key != nil {
			if r := p.held.ownerOf(key, self); r != nil {
				return r
			}
		}
	}
	return nil
}

// awaitWrites makes a claim that was just granted wait for the writes in flight on its keys
// (RES-2).
func (t *Table) awaitWrites(c *claim) {
	for w := c.partition.inFlight; w != nil; w = w.next {
		if w.Reservation != c.owner.ID && c.isWrittenBy(w) {
			w.awaitedBy = append(slices.DeleteFunc(w.awaitedBy, (*claim).reported), c)
			c.writes++
		}
	}
	if c.writes == 0 {
		t.report(c)
	}
}

func (c *claim) isWrittenBy(w *Write) bool {
	for i := range w.Ops.Len() {
		switch key := w.Ops.Key(i); {
		case key == nil:
		case c.isRange() && c.contains(string(key)), !c.isRange() && c.partition.held.keys[string(key)] == c.owner:
			return true
		}
	}
	return false
}

// resumeWrites starts the delayed writes whose keys are free or whose time is up (RES-3).
func (t *Table) resumeWrites(now env.Instant) {
	t.delayed = slices.DeleteFunc(t.delayed, func(w *delayedWrite) bool {
		holder := t.holderOf(t.partition(w.Group), w.Write)
		if holder != nil {
			w.hold = holder.Hold
		}
		until := w.since.Add(max(t.limits.Hold, w.hold))
		if holder == nil || t.limits.Observer.If(limit.ReservationRevoked, now >= until) {
			t.resume(w)
			return true
		}
		if own := t.byID[w.Reservation]; own != nil {
			t.breakDeadlock(now, own, holder, w.since)
		}
		t.next = min(t.next, until)
		return false
	})
}

func (t *Table) resume(w *delayedWrite) {
	t.Start(w.Write)
	t.delayedBytes -= w.size
	t.callbacks = append(t.callbacks, w.proceed)
}
