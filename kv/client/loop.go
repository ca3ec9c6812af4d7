package client

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

type eventKind uint8

const (
	evSubmit eventKind = iota
	evCancel
	evResponses
	evConnected
	evDisconnected
	evUnreachable
	evRefused
	evNotSent
	evHungUp
	evClose
)

type event struct {
	kind  eventKind
	ep    int
	call  *call
	batch *kvpb.ResponseBatch
	ids   []uint64
	why   string
}

// mailbox passes events to the loop in batches.
//
// A batch of responses wakes many callers, and most of them submit their next operation at once.
// These operations should travel together too, so the loop keeps sleeping until all woken callers
// have run, and the last of them wakes it. In case some callers work for a long time before the
// others get to run, the first caller that runs after gatherTime also wakes the loop.
type mailbox struct {
	mu       sync.Mutex
	events   []event
	submits  int
	limit    int
	sleeping bool
	closed   bool
	wake     chan struct{}
	// woken counts the callers that were woken and have not run yet. Only the loop increases it.
	woken atomic.Int64
	// first is when the oldest queued operation was posted, or 0 if there is none.
	first atomic.Int64
	now   func() env.Instant
}

// gatherTime bounds how long operations wait for woken callers that have not run yet.
const gatherTime = time.Millisecond

// post queues an event. It fails if the loop has ended or, for evSubmit, if too many operations are
// queued. Renewals are exempt, because each part of a lease has only one at a time. So are the
// watches of partitions, which the core limits separately.
func (b *mailbox) post(e event) (posted, closed bool) {
	b.mu.Lock()
	if b.closed || e.kind == evSubmit && b.submits >= b.limit && !e.call.op.IsRenewal() && e.call.op.Kind != core.Watch {
		closed = b.closed
		b.mu.Unlock()
		return false, closed
	}
	if e.kind == evSubmit {
		b.submits++
		if b.submits == 1 {
			b.first.Store(int64(b.now()))
		}
	}
	b.events = append(b.events, e)
	b.wakeIfDue()
	return true, false
}

// wakeIfDue wakes the loop if it is asleep although events are due. It unlocks mu.
func (b *mailbox) wakeIfDue() {
	asleep := b.sleeping && b.due()
	if asleep {
		b.sleeping = false
	}
	b.mu.Unlock()
	if asleep {
		b.wake <- struct{}{}
	}
}

// due reports whether the loop should take the events now. The caller holds mu.
func (b *mailbox) due() bool {
	return len(b.events) > b.submits || b.submits > 0 && (b.woken.Load() == 0 || b.late())
}

// late reports whether an operation has waited for gatherTime.
func (b *mailbox) late() bool {
	first := env.Instant(b.first.Load())
	return first != 0 && b.now().Sub(first) >= gatherTime
}

// ran is called by each woken caller once it runs.
func (b *mailbox) ran() {
	if b.woken.Add(-1) == 0 || b.late() {
		b.mu.Lock()
		b.wakeIfDue()
	}
}

// take returns all events. If sleep is set and none are due, it marks the loop as sleeping instead.
// Only a sleeping loop is sent a wake-up, so the loop itself can post without blocking.
func (b *mailbox) take(empty []event, sleep bool) []event {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.events) == 0 || sleep && !b.due() {
		b.sleeping = sleep
		return empty
	}
	out := b.events
	b.events, b.submits = empty, 0
	b.first.Store(0)
	return out
}

// awake marks the loop as awake after its timer, rather than an event, has woken it.
func (b *mailbox) awake() {
	b.mu.Lock()
	asleep := b.sleeping
	b.sleeping = false
	b.mu.Unlock()
	if !asleep {
		<-b.wake // an event arrived at the same time
	}
}

// shut rejects further events and returns the remaining ones.
func (b *mailbox) shut() []event {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	out := b.events
	b.events = nil
	return out
}

// loop owns the core: it turns events into calls and outputs into effects.
func (c *Client) loop() {
	defer close(c.loopDone)
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	armed := env.Never
	var events []event
	for {
		clear(events)
		events = c.box.take(events[:0], true)
		if len(events) == 0 {
			if at := c.core.Deadline(); at != armed {
				armed = at
				timer.Reset(time.Duration(min(at.Sub(c.now()), time.Hour)))
			}
			select {
			case <-c.box.wake:
			case <-timer.C:
				armed = env.Never
				c.box.awake()
			}
			runtime.Gosched() // let runnable callers join this batch
			events = c.box.take(events[:0], false)
		}
		now := c.now()
		for i := range events {
			if events[i].kind == evClose {
				c.shutdown(now, events[i+1:])
				return
			}
			c.handle(now, &events[i])
		}
		if c.core.Deadline() <= now {
			c.core.Tick(now)
		}
		c.carryOut()
	}
}

func (c *Client) handle(now env.Instant, e *event) {
	switch e.kind {
	case evSubmit:
		e.call.id = c.core.Submit(now, e.call.op)
	case evCancel:
		c.core.Cancel(now, e.call.id)
	case evResponses:
		for _, resp := range e.batch.Responses {
			c.core.Response(now, e.ep, resp)
		}
	case evConnected:
		c.core.Connected(now, e.ep)
	case evDisconnected:
		l := c.links[e.ep]
		c.core.Disconnected(now, e.ep, l.reset())
		l.disconnected <- struct{}{}
	case evUnreachable:
		c.core.Unreachable(now, e.ep)
	case evRefused:
		c.core.Refused(now, e.ep, e.why)
	case evNotSent:
		c.core.NotSent(now, e.ids)
	case evHungUp:
		c.links[e.ep] = nil
		c.core.Closed(now, e.ep)
	}
}

func (c *Client) carryOut() {
	if c.layout.Load() == nil {
		if layout, known := c.core.Layout(); known {
			c.layout.Store(&layout)
		}
	}
	out := c.core.Output()
	for _, d := range out.Dials {
		// An invalid address becomes an endpoint that never connects.
		_ = c.addLink(d.Endpoint, d.Address)
	}
	for _, s := range out.Sends {
		l := c.links[s.Endpoint]
		l.staged = append(l.staged, s.Request)
	}
	for _, s := range out.Sends {
		if l := c.links[s.Endpoint]; len(l.staged) > 0 {
			if dropped := l.enqueue(l.staged); len(dropped) > 0 {
				c.box.post(event{kind: evNotSent, ids: dropped})
			}
			clear(l.staged)
			l.staged = l.staged[:0]
		}
	}
	for _, ep := range out.Hangups {
		if l := c.links[ep]; l != nil {
			l.hangUp()
		} else {
			c.box.post(event{kind: evHungUp, ep: ep})
		}
	}
	waiting := 0
	for i := range out.Done {
		if out.Done[i].Tag.(*call).then == nil {
			waiting++
		}
	}
	c.box.woken.Add(int64(waiting))
	for i := range out.Done {
		d := &out.Done[i]
		d.Tag.(*call).complete(d)
	}
}

// shutdown completes all operations and lets the links send what is queued.
func (c *Client) shutdown(now env.Instant, rest []event) {
	c.stopDialing()
	c.core.Close(now)
	late := c.box.shut()
	for _, events := range [][]event{rest, late} {
		for i := range events {
			switch events[i].kind {
			case evSubmit:
				c.core.Submit(now, events[i].call.op)
			case evDisconnected:
				c.links[events[i].ep].disconnected <- struct{}{}
			}
		}
	}
	c.carryOut()
	for _, l := range c.links {
		if l != nil {
			l.finish()
		}
	}
}

// call is one operation on its way through the event loop.
type call struct {
	op   core.Op
	id   core.OpID
	done chan struct{}
	end  core.Completion
	// then, if set, is called on the event loop instead of signaling done.
	then func(*core.Completion)
}

func (k *call) complete(d *core.Completion) {
	if k.then != nil {
		k.then(d)
		return
	}
	k.end = *d
	k.done <- struct{}{}
}
