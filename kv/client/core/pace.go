package core

import "github.com/holdfastdb/holdfast/kv/env"

// unitsPerTimeout is the size that extends the timeout of a request by another AttemptTimeout, in
// units of Config.LargeBytes.
const unitsPerTimeout = 4

// measure sets largeBytes if the operation is a write of at least threshold bytes, and smallBytes
// if it is another write.
func (o *op) measure(threshold int) {
	spec := &o.spec
	if o.read || spec.Kind == MultiPut { // the parts of a MultiPut are measured instead
		return
	}
	size := len(spec.Key) + len(spec.Value) + len(spec.ExpectValue)
	for i := range spec.Items {
		it := &spec.Items[i]
		size += len(it.Key) + len(it.Value) + len(it.ExpectValue)
	}
	if size >= threshold {
		o.largeBytes = size
	} else {
		o.smallBytes = size
	}
}

// window counts the bytes of large writes in flight to one endpoint.
type window struct {
	used int
	// reserved is set while a write waits for room, which later writes must not take.
	reserved bool
}

// sendWindows maintains the send window of each endpoint.
type sendWindows struct {
	endpoints *endpointSet
	linkOf    func(ep int) *linkWindow

	// changed is set when something has happened that may let a paced write continue. Otherwise one
	// may continue at wakeAt, when its connection has room.
	changed bool
	wakeAt  env.Instant
}

// hasRoom reports whether another large write may be sent to the endpoint. An empty window always
// has room for one. Further ones leave the connection to the small requests that wait for it.
func (s *sendWindows) hasRoom(now env.Instant, o *op, ep int) bool {
	w := &s.endpoints.all[ep].window
	link := s.linkOf(ep)
	if w.used == 0 || w.reserved || w.used >= maxWriteBytes || link.waiting.n > 0 {
		return w.used == 0
	}
	roomAt := link.emptyAt.Add(-o.queueing())
	if now < roomAt {
		s.wakeAt = min(s.wakeAt, roomAt)
	}
	return now >= roomAt
}

// reserve keeps later writes from overtaking a write that waits for the endpoint's window.
func (s *sendWindows) reserve(ep int) { s.endpoints.all[ep].window.reserved = true }

func (s *sendWindows) clearReservations() {
	s.wakeAt = env.Never
	for i := range s.endpoints.all {
		s.endpoints.all[i].window.reserved = false
	}
}

// charge counts the current attempt of a large write against its endpoint's window.
func (s *sendWindows) charge(o *op) {
	if o.largeBytes > 0 {
		o.charged = o.cur.ep + 1
		s.endpoints.all[o.cur.ep].window.used += o.largeBytes
	}
}

// release reverses charge.
func (s *sendWindows) release(o *op) {
	if o.charged > 0 {
		s.endpoints.all[o.charged-1].window.used -= o.largeBytes
		o.charged, s.changed = 0, true
	}
}

// pacer makes large writes wait for a confirmed leader and for room in its send window (CORE-18).
// If they were all sent at once, they would delay each other and every small request until attempts
// time out. Each attempt would then be retried, and the connection would carry only duplicates.
type pacer struct {
	endpoints  *endpointSet
	windows    *sendWindows
	sessions   *sessions
	ops        *opTable
	dispatcher dispatcher
}

// canSend reports whether a large write can be sent now.
func (p *pacer) canSend(now env.Instant, o *op) bool {
	return p.endpoints.hasConfirmedLeader(o.group) && p.windows.hasRoom(now, o, o.group.leader.ep)
}

// hold makes a large write wait until it can be sent.
func (p *pacer) hold(now env.Instant, o *op) {
	o.avoid, o.awaitsLeader = 0, false
	p.ops.hold(o, paced)
	p.prepare(now, o.group)
}

// prepare reserves the window of the group's leader. If the leader is unknown, it sends a small
// request to find it, so that no large value is sent to the wrong node.
func (p *pacer) prepare(now env.Instant, g *group) {
	if p.endpoints.hasConfirmedLeader(g) {
		p.windows.reserve(g.leader.ep)
		return
	}
	p.sessions.findLeader(now, g)
}

// holdsWritesOf reports whether large writes to the group are waiting.
func (p *pacer) holdsWritesOf(g *group) bool {
	for o := p.ops.lists[paced].head; o != nil; o = o.next {
		if o.group == g {
			return true
		}
	}
	return false
}

// resume dispatches, in order, the large writes that can now be sent or whose session has ended.
func (p *pacer) resume(now env.Instant) {
	p.windows.clearReservations()
	for o := p.ops.lists[paced].head; o != nil; {
		next := o.next
		if o.sessionLost() || p.canSend(now, o) {
			p.dispatcher.dispatch(now, o)
		} else {
			p.prepare(now, o.group)
		}
		o = next
	}
	p.windows.changed = false
}
