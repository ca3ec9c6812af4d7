package core

import "github.com/holdfastdb/holdfast/kv/env"

const (
	// The low slotBits of an operation or request ID name the operation's slot, so that a response
	// finds its operation without a map lookup. The high bits are a counter.
	slotBits = 20
	slotMask = uint64(1)<<slotBits - 1
	// internalOpsPerGroup is the number of internal operations that a group may have: one that
	// opens its session, and one that keeps it alive.
	internalOpsPerGroup = 2
)

// opTable holds the operations in progress. It allocates them and their IDs, keeps each one in the
// list of its state, and runs their timers.
type opTable struct {
	windows *sendWindows

	slots   []*op
	free    []*op
	counter uint64
	lists   [numStates]list
	timers  timers
	// active counts the operations that count against MaxOutstanding. Watches and express
	// renewals do not, and have their own counters.
	active, watches, express int
}

// list is an intrusive FIFO queue of operations.
type list struct {
	head, tail *op
	n          int
}

func (l *list) pushBack(o *op) {
	o.prev = l.tail
	if l.tail != nil {
		l.tail.next = o
	} else {
		l.head = o
	}
	l.tail = o
	l.n++
}

func (l *list) remove(o *op) {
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

// listOf returns the list for an operation in the given state. Two states have a list per group,
// and one has a list per endpoint.
func (t *opTable) listOf(o *op, state opState) *list {
	switch {
	case state == awaitingSession:
		return &o.group.awaitingSession
	case state == awaitingRoom:
		return &o.heldBy.waiting
	case state == backingOff && o.group != nil:
		return &o.group.backingOff
	}
	return &t.lists[state]
}

// move sets the operation's state, and appends the operation to the list of that state. A large
// write that was in flight releases its share of the send window.
func (t *opTable) move(o *op, state opState) {
	t.windows.release(o)
	if o.state != unlinked {
		t.listOf(o, o.state).remove(o)
	}
	o.state = state
	if state != unlinked {
		t.listOf(o, state).pushBack(o)
	}
}

// hold moves the operation to a state in which its timer fires only at its deadline.
func (t *opTable) hold(o *op, state opState) {
	t.move(o, state)
	t.timers.set(&o.timer, o.giveUpAt())
}

// activate makes the operation count against MaxOutstanding.
func (t *opTable) activate(o *op) {
	o.active = true
	t.active++
}

// expedite lets a renewal bypass MaxOutstanding.
func (t *opTable) expedite(o *op) {
	o.express = true
	t.express++
}

// deactivate reverses activate or expedite.
func (t *opTable) deactivate(o *op) {
	if o.active {
		o.active = false
		t.active--
	}
	if o.express {
		o.express = false
		t.express--
	}
}

// busy reports whether any operation or watch has started and not ended.
func (t *opTable) busy() bool { return t.active+t.watches+t.express > 0 }

func (t *opTable) newOp(r role) *op {
	var o *op
	if n := len(t.free); n > 0 {
		o = t.free[n-1]
		t.free = t.free[:n-1]
	} else {
		o = &op{slot: uint64(len(t.slots))}
		t.slots = append(t.slots, o)
	}
	*o = op{slot: o.slot, earlier: o.earlier[:0], role: r, lastEndpoint: -1}
	o.id = OpID(t.newID(o.slot))
	o.timer = timer{at: env.Never, id: uint64(o.id), op: o}
	return o
}

// newID returns an unused ID that refers to the slot (CORE-2).
func (t *opTable) newID(slot uint64) uint64 {
	t.counter++
	return t.counter<<slotBits | slot
}

// newDetachedID returns an unused ID that refers to no operation.
func (t *opTable) newDetachedID() uint64 { return t.newID(slotMask) }

// lookup returns the operation that now occupies the slot of id, or nil.
func (t *opTable) lookup(id uint64) *op {
	if slot := id & slotMask; slot < uint64(len(t.slots)) {
		if o := t.slots[slot]; o.id != 0 {
			return o
		}
	}
	return nil
}

// release frees the slot of an operation that has ended.
func (t *opTable) release(o *op) {
	t.move(o, unlinked)
	t.timers.set(&o.timer, env.Never)
	o.id, o.spec = 0, Op{}
	o.group, o.split, o.parent, o.pageStart = nil, nil, nil, nil
	o.list, o.listCall = nil, nil
	o.lastMessage = ""
	t.free = append(t.free, o)
}
