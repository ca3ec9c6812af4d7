package core

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// requestTable starts a request for the routing table, unless one is in progress or the first table
// is being verified.
func (c *Core) requestTable(now env.Instant) {
	if c.routes.request != nil || c.identity.verifying() {
		return
	}
	o := c.ops.newOp(roleTable)
	c.routes.request, c.routes.requestedAt, c.routes.stalled = o, now, false
	c.dispatch(now, o)
}

// wantsTable reports whether any operation still has a use for a new routing table.
func (c *Core) wantsTable() bool {
	return c.ops.lists[unrouted].n > 0 || c.routes.known && c.ops.busy()
}

func (c *Core) tableDeadline() env.Instant {
	if c.closed {
		return env.Never
	}
	return c.routes.refreshAt()
}

// refreshTable requests the routing table again if that is due.
func (c *Core) refreshTable(now env.Instant) {
	switch {
	case now < c.tableDeadline():
	case !c.ops.busy():
		// No operation needs the table now. Later responses will mention the newer version again.
		c.routes.newerVersion, c.routes.stalled = 0, false
	default:
		c.requestTable(now)
	}
}

// tableAnswered handles a response to the request for the routing table.
func (c *Core) tableAnswered(now env.Instant, o *op, ep int, resp *kvpb.Response, current bool) {
	t, problem := c.routes.parse(resp)
	if problem == "" && !c.identity.checkTable(now, ep, resp.Id, &t) {
		problem = "the routing table belongs to another cluster"
	}
	switch {
	case problem == "":
		c.drop(o)
		c.routes.newerVersion, c.routes.newerAt = 0, -1
		if c.routes.known {
			c.adoptTable(now, &t)
		} else {
			c.identity.verify(now, ep, &t)
		}
	case current:
		o.lastCode, o.lastMessage, o.lastEndpoint, o.avoid = resp.Code, problem, ep, ep+1
		c.redirect(now, o)
	}
}

// adoptTable switches to a routing table unless the current one is newer, and continues the
// operations that were waiting for it.
func (c *Core) adoptTable(now env.Instant, t *table) {
	first, newer := !c.routes.known, t.version > c.routes.version
	if !c.routes.install(t) {
		return
	}
	switch {
	case first && t.sharded():
		c.groups.byPartition = make([]*group, t.partitions)
	case first:
		c.groups.only = c.groups.add(c.cfg.Partition, now)
	}
	c.endpoints.generation++
	if t.sharded() {
		c.endpoints.markUnlisted()
		for _, g := range c.groups.all {
			previous := g.leader
			c.router.guessLeader(now, g)
			if newer || g.leader != previous {
				c.leaderFound(now, g)
			}
		}
	}
	for waiting := &c.ops.lists[unrouted]; waiting.head != nil; {
		c.route(now, waiting.head)
	}
}
