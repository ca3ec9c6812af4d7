package core

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// routes map keys to groups.
type routes struct {
	// table is the newest one. known: there is one, or the cluster is unsharded.
	table
	known bool
	// only is the group of an unsharded cluster; otherwise groups has those in use by partition
	// number - 1.
	only   *group
	groups []*group

	// asking is the request for the table, if in progress; asked is when the last one began.
	asking *op
	asked  env.Instant
	// robin is the endpoint to ask next. It is separate from that of operations: in step with them
	// it might always ask the same endpoint.
	robin int
	// heard is a higher version that a refusal named, 0 for none; from is the endpoint that sent
	// it, -1 for none.
	heard uint64
	from  int
	// failing: operations made no progress since the last request, so the table may be outdated.
	failing bool
}

func (c *Core) sharded() bool { return c.routes.partitions > 0 }

func (c *Core) needTable(now env.Instant) {
	if c.routes.asking != nil || c.identity.first != nil {
		return
	}
	o := c.newOp(roleTable)
	c.routes.asking, c.routes.asked, c.routes.failing = o, now, false
	c.dispatch(now, o)
}

// wantsTable tells whether an operation still needs the table.
func (c *Core) wantsTable() bool {
	return c.lists[unrouted].n > 0 || c.routes.known && c.active+c.watching > 0
}

// tableAt is when to ask for the table again (CORE-12).
func (c *Core) tableAt() env.Instant {
	r := &c.routes
	switch {
	case !r.known || r.asking != nil || c.closed:
	case r.heard > r.version:
		return r.asked.Add(c.cfg.RetryBackoffMax)
	case r.failing && c.sharded():
		return r.asked.Add(silenceFactor * c.cfg.AttemptTimeout)
	}
	return env.Never
}

func (c *Core) renewTable(now env.Instant) {
	switch {
	case now < c.tableAt():
	case c.active+c.watching == 0:
		c.routes.heard, c.routes.failing = 0, false // nobody needs it: later refusals tell again
	default:
		c.needTable(now)
	}
}

// hear records the table version in a refusal.
func (c *Core) hear(ep int, resp *kvpb.Response) {
	r := &c.routes
	if c.cfg.Sharded && resp.TableVersion > max(r.version, r.heard) {
		r.heard, r.from = resp.TableVersion, ep
	}
}

func (c *Core) tableAnswered(now env.Instant, o *op, ep int, resp *kvpb.Response, current bool) {
	t, message := c.tableIn(resp)
	if message == "" && !c.sameCluster(now, ep, resp.Id, &t) {
		message = "the routing table belongs to another cluster"
	}
	if message == "" {
		c.drop(o)
		c.routes.heard, c.routes.from = 0, -1
		if c.routes.known {
			c.adopt(now, ep, &t)
		} else {
			c.checkEndpoints(now, ep, &t)
		}
		return
	}
	if !current {
		return
	}
	o.lastCode, o.lastMessage, o.lastEndpoint, o.shun = resp.Code, message, ep, ep+1
	c.again(now, o)
}

// tableIn returns the table in an answer, or why there is none.
func (c *Core) tableIn(resp *kvpb.Response) (table, string) {
	switch {
	case resp.Code == kvpb.Code_OK:
		return readTable(resp.Table)
	case resp.Code == kvpb.Code_INVALID && resp.RejectionReason() == kvpb.Reason_UNSUPPORTED_REQUEST && !c.routes.known:
		return table{}, ""
	case resp.Message == "":
		return table{}, resp.Code.String()
	}
	return table{}, resp.Message
}

// adopt uses a table, unless the current one is newer.
func (c *Core) adopt(now env.Instant, ep int, t *table) {
	r := &c.routes
	first := !r.known
	switch {
	case first && t.partitions == 0:
		r.only = c.newGroup(c.cfg.Partition, now)
	case first:
		r.groups = make([]*group, t.partitions)
	default:
		if r.cluster == 0 {
			r.cluster = t.cluster // nodes of before there were ids do not know it
		}
		t.cluster = r.cluster
		if t.version < r.version {
			return // of a node that lags behind
		}
		t.keepNewer(&r.table)
	}
	newer := t.version > r.version
	r.table, r.known = *t, true
	c.aims++
	if c.sharded() {
		c.follow(now, newer)
	}
	for o := c.lists[unrouted].head; o != nil; o = c.lists[unrouted].head {
		c.route(now, o)
	}
}

// follow updates endpoints and leaders to a new table.
func (c *Core) follow(now env.Instant, newer bool) {
	for i := range c.endpoints {
		e := &c.endpoints[i]
		e.unlisted = e.learned && !c.routes.listed[e.address]
	}
	for _, g := range c.groups {
		before := g.leader
		c.guessLeader(now, g)
		if newer || g.leader != before {
			c.leaderFound(now, g)
		}
	}
}
