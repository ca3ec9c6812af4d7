package core

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// slotBits is the part of an id that names the operation's slot, so that an answer finds its
	// operation without a map; the rest is a counter.
	slotBits = 20
	slotMask = uint64(1)<<slotBits - 1
	// internalOps is the number of the core's own operations for each group: opening a session and
	// keeping it alive.
	internalOps = 2
	// maxOld bounds the unsettled attempts of an operation that are remembered for late answers.
	maxOld = 8
)

type role uint8

const (
	roleUser role = iota
	// rolePart is one request of a MultiGet or MultiPut.
	rolePart
	roleOpenSession
	roleKeepAlive
	roleTable
)

// place is the list that an operation is in.
type place uint8

const (
	nowhere place = iota
	// queued: not started, since MaxOutstanding operations are in progress.
	queued
	// waiting for a session, or for room in its window.
	waiting
	// parked until an endpoint is connected.
	parked
	// backingOff until its wake time.
	backingOff
	// inFlight: an attempt was sent and not answered.
	inFlight
	// unrouted: waiting for the routing table.
	unrouted
	// splitting: some parts have not started, since MaxOutstanding operations are in progress.
	splitting
	// gathering: all parts have started.
	gathering
	// paced: a large write that waits for its leader or for the window.
	paced
	numPlaces
)

// attempt is one copy of a request that may take effect. id 0 means none.
type attempt struct {
	id      uint64
	ep      int
	sent    env.Instant
	session uint64
}

// op is an operation in progress. Its struct is reused.
type op struct {
	id   OpID
	slot uint64
	role role
	spec Op
	read bool

	place      place
	prev, next *op
	active     bool

	// group is nil while it is unknown, and for split operations and requests for the routing
	// table.
	group *group
	// split is set for a split operation, parent for its parts; share is the index of a part.
	split  *split
	parent *op
	share  int
	// from is the start of a scan's page.
	from *position
	// txn: it is a transaction over several partitions, and group is its home.
	txn bool

	// session and seq are those of its attempts (CORE-3); seq 0: none yet.
	session, seq uint64
	// cur is the current attempt, old are earlier unsettled ones, and forgotten counts those that
	// are no longer remembered.
	cur       attempt
	old       []attempt
	forgotten int

	deadline env.Instant
	timer    timer

	// attempts counts sends, retries pauses since the last progress, redirects sends without a
	// pause since the last one.
	attempts, retries, redirects int
	// silences counts timeouts.
	silences int
	// seeking: it pauses because it found no leader.
	seeking bool
	// large is the size of a large write, 0 for others; loaded is 1 + the endpoint whose window it
	// counts in.
	large, loaded int
	// shun is 1 + the endpoint that the next attempt avoids; 0 for none.
	shun int

	lastCode     kvpb.Code
	lastMessage  string
	lastEndpoint int
}

func (o *op) giveUpAt() env.Instant {
	if o.deadline == 0 {
		return env.Never
	}
	return o.deadline
}

// unsettled counts the attempts that may take effect.
func (o *op) unsettled() int {
	n := len(o.old) + o.forgotten
	if o.cur.id != 0 {
		n++
	}
	return n
}

// own tells whether it is one of the core's own.
func (o *op) own() bool { return o.role >= roleOpenSession }

// numbered tells whether the operation needs a session and sequence number.
func (o *op) numbered() bool { return !o.own() && (!o.read || o.txn) && !o.spec.NoSession }

// repeatable tells whether a retry is safe (CORE-6), if its session is alive.
func (o *op) repeatable() bool {
	return o.read || o.own() || !o.spec.NoSession || o.unsettled() == 0
}

// expire turns the current attempt into an earlier one.
func (o *op) expire() {
	if o.cur.id == 0 {
		return
	}
	if len(o.old) == maxOld {
		o.forgotten++
		copy(o.old, o.old[1:])
		o.old = o.old[:maxOld-1]
	}
	o.old = append(o.old, o.cur)
	o.cur = attempt{}
}

// renumber forgets the number, and the attempts under it, which must not matter any more.
func (o *op) renumber() {
	o.session, o.seq = 0, 0
	o.cur, o.old, o.forgotten = attempt{}, o.old[:0], 0
}

// take removes the attempt with this id and tells whether it was the current one.
func (o *op) take(id uint64) (a attempt, wasCur, ok bool) {
	if id == 0 {
		return attempt{}, false, false
	}
	if o.cur.id == id {
		a, o.cur = o.cur, attempt{}
		return a, true, true
	}
	for i := range o.old {
		if o.old[i].id == id {
			a = o.old[i]
			o.old = append(o.old[:i], o.old[i+1:]...)
			return a, false, true
		}
	}
	return attempt{}, false, false
}

// list is an intrusive FIFO.
type list struct {
	head, tail *op
	n          int
}

// listOf returns the list for a place: some places have a list for each group.
func (c *Core) listOf(o *op, p place) *list {
	switch {
	case p == waiting:
		return &o.group.waiting
	case p == backingOff && o.group != nil:
		return &o.group.resting
	}
	return &c.lists[p]
}

// put moves the operation to the end of a list, nowhere for none.
func (c *Core) put(o *op, p place) {
	c.unload(o)
	if o.place != nowhere {
		l := c.listOf(o, o.place)
		if o.prev != nil {
			o.prev.next = o.next
		} else {
			l.head = o.next
		}
		if o.next != nil {
			o.next.prev = o.prev
		} else {
			l.tail = o.prev
		}
		o.prev, o.next = nil, nil
		l.n--
	}
	o.place = p
	if p == nowhere {
		return
	}
	l := c.listOf(o, p)
	o.prev = l.tail
	if l.tail != nil {
		l.tail.next = o
	} else {
		l.head = o
	}
	l.tail = o
	l.n++
}

func (c *Core) newOp(r role) *op {
	var o *op
	if n := len(c.free); n > 0 {
		o = c.free[n-1]
		c.free = c.free[:n-1]
	} else {
		o = &op{slot: uint64(len(c.slots))}
		c.slots = append(c.slots, o)
	}
	*o = op{slot: o.slot, old: o.old[:0], role: r, lastEndpoint: -1}
	o.id = OpID(c.newID(o.slot))
	o.timer = timer{at: env.Never, id: uint64(o.id), op: o}
	return o
}

// newID returns a new number that names the slot (CORE-2).
func (c *Core) newID(slot uint64) uint64 {
	c.counter++
	return c.counter<<slotBits | slot
}

// lookup returns the open operation in the slot that id names, or nil.
func (c *Core) lookup(id uint64) *op {
	if slot := id & slotMask; slot < uint64(len(c.slots)) {
		if o := c.slots[slot]; o.id != 0 {
			return o
		}
	}
	return nil
}

func (c *Core) release(o *op) {
	c.put(o, nowhere)
	c.timers.set(&o.timer, env.Never)
	o.id, o.spec = 0, Op{}
	o.group, o.split, o.parent, o.from = nil, nil, nil, nil
	o.lastMessage = ""
	c.free = append(c.free, o)
}
