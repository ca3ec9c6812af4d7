package core

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// idleKeepAlives is how often a session is refreshed without a write before it is closed, so that a
// client that once wrote everywhere does not keep a session in every partition.
const idleKeepAlives = 5

// session is the session of a group's writes. id 0 means there is none.
type session struct {
	id uint64
	// ticket proves to a closed cluster that this client opened it.
	ticket uint64
	// next is the next sequence number; acked is the highest number up to which all are complete
	// (CORE-4).
	next, acked uint64
	// done marks complete numbers above acked, by number modulo the window.
	done   []bool
	window int
	// used is when the session was last refreshed, kept the number of keep-alives since its last
	// write.
	used env.Instant
	kept int
	// opening and keeping are the core's own operations, if in progress.
	opening, keeping *op
}

// admits tells whether there is room for another number (CORE-5).
func (s *session) admits() bool {
	return s.id != 0 && s.next <= s.acked+uint64(s.window)
}

func (s *session) number() uint64 {
	s.kept = 0
	s.next++
	return s.next - 1
}

// complete records that a number is never sent again.
func (s *session) complete(seq uint64) {
	n := uint64(len(s.done))
	s.done[seq%n] = true
	for s.done[(s.acked+1)%n] {
		s.acked++
		s.done[s.acked%n] = false
	}
}

func (s *session) begin(id uint64, now env.Instant) {
	s.id, s.next, s.acked, s.used, s.kept = id, 1, 0, now, 0
	if s.done == nil {
		s.done = make([]bool, s.window)
	}
	clear(s.done)
}

func (c *Core) needSession(now env.Instant, g *group) {
	if g.sess.id != 0 || g.sess.opening != nil {
		return
	}
	o := c.newOp(roleOpenSession)
	o.group = g
	g.sess.opening = o
	c.dispatch(now, o)
}

// keepSessions refreshes the sessions that are due, and closes idle ones.
func (c *Core) keepSessions(now env.Instant) {
	for c.keepAlives.next() <= now {
		g := c.keepAlives[0].group
		if c.sharded() && g.sess.kept >= idleKeepAlives && g.sess.acked+1 == g.sess.next {
			c.closeSession(g)
			continue
		}
		c.keepAlive(now, g)
	}
}

// keepAlive refreshes the session of a group, which also finds its leader.
func (c *Core) keepAlive(now env.Instant, g *group) {
	o := c.newOp(roleKeepAlive)
	o.group, o.session = g, g.sess.id
	g.sess.keeping = o
	c.schedule(g)
	c.dispatch(now, o)
}

// closeSession ends a session without open numbers. Telling the server is optional.
func (c *Core) closeSession(g *group) {
	if l := g.leader.ep; g.sess.id != 0 && l >= 0 && c.endpoints[l].connected {
		c.out.Sends = append(c.out.Sends, Send{Endpoint: l, Request: &kvpb.Request{
			Id: c.newID(slotMask), Kind: kvpb.RequestKind_CLOSE_SESSION, Partition: g.id, Session: g.sess.id,
			ClusterId: c.routes.cluster, Ticket: g.sess.ticket,
		}})
	}
	g.sess.id, g.sess.done = 0, nil
	c.schedule(g)
}

func (c *Core) keepAliveAt(g *group) env.Instant {
	if g.sess.id == 0 || g.sess.keeping != nil || c.closed {
		return env.Never
	}
	return g.sess.used.Add(c.cfg.KeepAlive - c.stagger(g))
}

// stagger is how much earlier than KeepAlive a group is refreshed: up to a quarter, spread over the
// partitions.
func (c *Core) stagger(g *group) time.Duration {
	if !c.sharded() {
		return 0
	}
	const golden = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	return c.cfg.KeepAlive / 1024 * time.Duration(g.id*golden>>56)
}

// schedule updates the timer of the group's session after that has changed.
func (c *Core) schedule(g *group) { c.keepAlives.set(&g.timer, c.keepAliveAt(g)) }

// loseSession ends a session that the servers do not know. Writes that wait for another attempt get
// a new session if they certainly were not applied, or end Unknown. Writes in flight are handled
// when their answers arrive.
func (c *Core) loseSession(now env.Instant, g *group, id uint64) {
	if id == 0 || g.sess.id != id {
		return
	}
	g.sess.id, c.eased = 0, true
	if k := g.sess.keeping; k != nil {
		c.drop(k)
	}
	c.schedule(g)
	c.touch(g)
	for _, l := range [...]*list{&c.lists[parked], &g.resting} {
		for o := l.head; o != nil; {
			next := o.next
			if o.group == g && o.seq != 0 && o.session == id {
				c.dispatch(now, o)
			}
			o = next
		}
	}
}

// ownDone ends one of the core's own operations with an answer.
func (c *Core) ownDone(now env.Instant, o *op, resp *kvpb.Response) {
	role, g := o.role, o.group
	ok := resp.Code == kvpb.Code_OK
	c.drop(o)
	switch {
	case role == roleKeepAlive && ok:
		g.sess.used = now
		g.sess.kept++
	case role == roleOpenSession && ok && resp.Session != 0:
		g.sess.begin(resp.Session, now)
		g.sess.ticket = resp.Ticket
	case role == roleOpenSession:
		message := resp.Message
		if ok {
			message = "the server returned no session id"
		}
		for w := g.waiting.head; w != nil; w = g.waiting.head {
			c.giveUp(now, w, ReasonInvalid, "cannot open a session: "+message)
		}
		c.failPaced(now, g, "cannot open a session: "+message)
	}
	c.schedule(g)
}

// drop ends one of the core's own operations.
func (c *Core) drop(o *op) {
	g := o.group
	switch o.role {
	case roleOpenSession:
		g.sess.opening = nil
	case roleKeepAlive:
		g.sess.keeping = nil
		c.schedule(g)
	case roleTable:
		c.routes.asking = nil
	}
	if g != nil {
		c.touch(g)
	}
	c.release(o)
}
