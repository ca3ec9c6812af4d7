package core

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// silenceFactor times AttemptTimeout is how long an endpoint that let a request time out is
// avoided.
const silenceFactor = 4

// endpoint is what is known of one server.
type endpoint struct {
	address   string
	node      uint64
	connected bool
	// asked is when the first request since the last answer was sent, 0 if there was none.
	// Watches do not count, since nodes keep them. heard is when the last answer came.
	asked, heard env.Instant
	// shunUntil is until when it is avoided.
	shunUntil env.Instant

	// learned: a hint or the routing table named it, not the configuration.
	learned bool
	// unlisted: it was learned, but is not in the routing table.
	unlisted bool
	// used is when something was last sent to it, or it was connected.
	used   env.Instant
	window window
	// gone: it is being disconnected. vacant: the shell has done so, and the number may be reused.
	gone, vacant bool

	// foreign: it turned out to belong to another cluster, and has not reconnected since. doubtful:
	// its cluster is being checked, by the request with the id question. unreachable: the shell
	// could not connect to it recently.
	foreign, doubtful, unreachable bool
	question                       uint64
	// since is Core.counter when it connected: requests with a higher one belong to this
	// connection.
	since uint64
	// refused: the node refused this client, or the client the node, and has not answered since.
	refused bool
}

// find returns the endpoint with this address, or else with this node; -1 if there is none.
func (c *Core) find(address string, node uint64) int {
	if address != "" {
		for i := range c.endpoints {
			if c.endpoints[i].address == address {
				return i
			}
		}
	}
	if node != 0 {
		for i := range c.endpoints {
			e := &c.endpoints[i]
			// In a sharded cluster addresses are known: an endpoint that is not connected is a
			// former address of the node.
			if e.node == node && (e.connected || address == "" || !c.sharded()) {
				return i
			}
		}
	}
	return -1
}

// reach returns the endpoint of a node, a new one for an unknown address; -1 if there is no room.
func (c *Core) reach(now env.Instant, address string, node uint64) int {
	if ep := c.find(address, node); ep >= 0 {
		return ep
	}
	if address == "" || !c.byAddress {
		return -1
	}
	ep := c.room(now)
	if ep < 0 {
		return -1
	}
	c.endpoints[ep] = endpoint{address: address, node: node, learned: true, unlisted: c.sharded() && !c.routes.listed[address], used: now}
	c.out.Dials = append(c.out.Dials, Dial{Endpoint: ep, Address: address})
	if c.sharded() {
		c.idleAt = min(c.idleAt, now.Add(c.cfg.EndpointIdle))
	}
	return ep
}

// room returns a number for a new endpoint, -1 if there is none at the moment. Then it evicts the
// endpoint that was idle for longest, for later.
func (c *Core) room(now env.Instant) int {
	for i := range c.endpoints {
		if c.endpoints[i].vacant {
			return i
		}
	}
	if n := len(c.endpoints); n < c.cfg.MaxEndpoints {
		c.endpoints = append(c.endpoints, endpoint{})
		return n
	}
	if c.sharded() && c.evictAt <= now {
		c.evictAt = now.Add(c.cfg.AttemptTimeout)
		c.evict(now)
	}
	return -1
}

// evict disconnects the endpoint that was idle for longest, one at a time.
func (c *Core) evict(now env.Instant) {
	oldest := -1
	for ep := range c.endpoints {
		e := &c.endpoints[ep]
		if e.gone {
			return
		}
		if c.idle(now, ep, c.cfg.AttemptTimeout) && (oldest < 0 || e.used < c.endpoints[oldest].used) {
			oldest = ep
		}
	}
	if oldest >= 0 {
		c.hangUp(oldest)
	}
}

// idle tells whether the endpoint was learned, and has been idle for so long.
func (c *Core) idle(now env.Instant, ep int, long time.Duration) bool {
	e := &c.endpoints[ep]
	if !e.learned || e.gone || now < e.used.Add(long) {
		return false
	}
	for o := c.lists[inFlight].head; o != nil; o = o.next {
		if o.cur.ep == ep {
			return false
		}
	}
	return true
}

// hangUpIdle disconnects idle endpoints. They are connected again when needed.
func (c *Core) hangUpIdle(now env.Instant) {
	if now < c.idleAt {
		return
	}
	c.idleAt = env.Never
	for ep := range c.endpoints {
		e := &c.endpoints[ep]
		switch {
		case !e.learned || e.gone:
		case c.idle(now, ep, c.cfg.EndpointIdle):
			c.hangUp(ep)
		default:
			at := e.used.Add(c.cfg.EndpointIdle)
			if at <= now { // something is in flight there
				at = now.Add(c.cfg.EndpointIdle)
			}
			c.idleAt = min(c.idleAt, at)
		}
	}
}

func (c *Core) hangUp(ep int) {
	c.endpoints[ep] = endpoint{gone: true}
	c.aims++
	for _, g := range c.groups {
		g.forget(ep)
	}
	c.out.Hangups = append(c.out.Hangups, ep)
}

// Closed says that the shell has disconnected the endpoint and nothing more comes from it. Its
// number may then be reused.
func (c *Core) Closed(now env.Instant, ep int) {
	e := &c.endpoints[ep]
	if !e.gone || e.vacant || c.closed {
		return
	}
	e.vacant = true
	c.aims++
	c.unpark(now) // there is room for an endpoint that they need
	c.advance(now)
}

// unpark retries the operations that found no endpoint connected.
func (c *Core) unpark(now env.Instant) {
	for n := c.lists[parked].n; n > 0 && c.lists[parked].n > 0; n-- {
		c.dispatch(now, c.lists[parked].head)
	}
}

// Connected says that requests can be sent to the endpoint.
func (c *Core) Connected(now env.Instant, ep int) {
	e := &c.endpoints[ep]
	if e.connected || e.gone || c.closed {
		return
	}
	e.connected, e.foreign, e.unreachable = true, false, false
	e.shunUntil, e.used, e.since, e.question = 0, now, c.counter, 0
	c.aims++
	c.checkReachable(now)
	if e.doubtful || c.cfg.Sharded && c.routes.known && c.routes.cluster == 0 {
		c.askIdentity(ep)
	}
	for _, g := range c.groups {
		g.avoid(ep, 0)
	}
	c.unpark(now)
	for _, g := range c.groups {
		if g.leader.ep == ep || slices.Contains(g.replicas, ep) && !c.leaderConnected(g) {
			c.leaderFound(now, g)
		}
	}
	c.advance(now)
}

// Refused says that the node refused this client, or the client the node, for a reason that lasts.
// The shell keeps trying. If no endpoint is left, all operations end (CORE-19).
func (c *Core) Refused(now env.Instant, ep int, why string) {
	if c.endpoints[ep].gone || c.closed {
		return
	}
	c.endpoints[ep].refused = true
	refusing, down := 0, 0
	for i := range c.endpoints {
		switch e := &c.endpoints[i]; {
		case e.gone:
		case e.refused:
			refusing++
		case e.unreachable:
			down++
		default:
			return
		}
	}
	if refusing <= down {
		return
	}
	c.endAll(now, ReasonRefused, why)
	c.advance(now)
}

// Disconnected says that the link to the endpoint broke. notSent are the ids of requests that
// certainly were not sent; all others may have been executed.
func (c *Core) Disconnected(now env.Instant, ep int, notSent []uint64) {
	c.endpoints[ep].connected, c.endpoints[ep].asked = false, 0
	c.aims++
	c.checkReachable(now)
	c.deposed(ep)
	c.notSent(now, notSent)
	for o := c.lists[inFlight].head; o != nil; {
		next := o.next
		if o.cur.ep == ep {
			o.expire()
			c.unanswered(now, o, ReasonDisconnected)
		}
		o = next
	}
	c.advance(now)
}

// NotSent says that these requests were not sent since the queue of a working link is full.
func (c *Core) NotSent(now env.Instant, ids []uint64) {
	c.notSent(now, ids)
	c.advance(now)
}

func (c *Core) notSent(now env.Instant, ids []uint64) {
	for _, id := range ids {
		o := c.lookup(id)
		if o == nil {
			continue
		}
		if _, current, ok := o.take(id); ok && current {
			c.again(now, o)
		}
	}
}
