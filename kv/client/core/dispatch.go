package core

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// maxRedirects bounds the consecutive attempts without a pause.
const maxRedirects = 3

// dispatch sends the operation if possible, else puts it where it waits.
func (c *Core) dispatch(now env.Instant, o *op) {
	g := o.group
	if o.seq != 0 && o.session != g.sess.id {
		if o.unsettled() > 0 && !o.read {
			c.giveUp(now, o, ReasonSessionLost, "")
			return
		}
		o.renumber() // certainly not applied: it may start again (CORE-3)
	}
	if o.large > 0 {
		c.unload(o)
		if !c.goes(o) {
			c.pace(now, o)
			return
		}
		o.shun = 0
	}
	if o.numbered() && o.seq == 0 {
		if !g.sess.admits() {
			c.hold(o, waiting)
			c.needSession(now, g)
			return
		}
		o.session, o.seq = g.sess.id, g.sess.number()
	}
	ep := c.pick(now, o)
	if ep < 0 {
		c.hold(o, parked)
		return
	}
	c.send(now, o, ep)
}

// hold puts the operation into a list where only its deadline wakes it.
func (c *Core) hold(o *op, p place) {
	c.put(o, p)
	c.timers.set(&o.timer, o.giveUpAt())
}

func (c *Core) send(now env.Instant, o *op, ep int) {
	o.cur = attempt{id: c.newID(o.slot), ep: ep, sent: now, session: o.session}
	e := &c.endpoints[ep]
	e.used = now
	if e.asked == 0 && o.spec.Kind != Watch {
		e.asked = now
	}
	o.attempts++
	o.shun, o.seeking = 0, false
	c.put(o, inFlight)
	timeout := now.Add(c.patience(o))
	if o.deadline != 0 && (o.deadline < timeout || !o.own() && !o.read && o.spec.NoSession) {
		// It cannot be retried, so it waits until its deadline.
		timeout = o.deadline
	}
	c.timers.set(&o.timer, timeout)
	c.load(o)
	c.out.Sends = append(c.out.Sends, Send{Endpoint: ep, Request: c.request(o)})
}

// patience is the timeout of the next attempt. It doubles after each timeout: a cluster that is
// slower must not get more copies than it can process. Large requests take longer. The question for
// the routing table costs nodes little, and any of them can answer: it doubles with each round of
// them, so that a few dead ones do not hold up a client after a long outage.
func (c *Core) patience(o *op) time.Duration {
	once := c.cfg.AttemptTimeout * time.Duration(1+o.large/(perTimeout*c.cfg.LargeBytes))
	doubled := o.silences
	if o.role == roleTable {
		doubled /= len(c.endpoints)
	}
	patience := min(once<<min(doubled, 20), c.cfg.MaxAttemptTimeout)
	if o.spec.Kind == Watch {
		patience += o.spec.Watch.Wait
	}
	return patience
}

// backOff pauses before the next attempt. With seeking, a new leader ends the pause.
func (c *Core) backOff(now env.Instant, o *op, seeking bool) {
	if o.role == roleOpenSession && o.group.waiting.n == 0 && !c.paces(o.group) || o.role == roleTable && !c.wantsTable() {
		c.drop(o) // nobody needs the session, or the table, any more
		return
	}
	if o.seq != 0 && o.session != o.group.sess.id {
		c.dispatch(now, o) // decides what becomes of a write whose session is gone
		return
	}
	if o.retries > 0 && !o.own() {
		c.routes.failing = true
	}
	at := now.Add(c.pause(o))
	o.retries++
	o.redirects = 0
	o.seeking = seeking
	c.put(o, backingOff)
	c.timers.set(&o.timer, min(at, o.giveUpAt()))
}

// again retries at another endpoint: at once, or after a pause if that happened too often.
func (c *Core) again(now env.Instant, o *op) {
	if o.redirects >= maxRedirects {
		c.backOff(now, o, true)
		return
	}
	o.redirects++
	c.dispatch(now, o)
}
