package core

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// identity is what is known of the client's cluster (CORE-13).
type identity struct {
	// first is the first table, from the endpoint from. Until until, other endpoints are asked
	// whether they belong to the same cluster.
	first *table
	from  int
	until env.Instant

	// foreign is the last node of another cluster that was found. failAt is when operations fail
	// because only such nodes can be reached.
	foreign string
	failAt  env.Instant
	// wrong is why all operations fail, "" if they do not. It is final if the endpoints belong to
	// several clusters.
	wrong string
	final bool
}

// identityWaitPart is the fraction of AttemptTimeout that the first operations wait for endpoints
// whose cluster is unknown.
const identityWaitPart = 4

// checkEndpoints uses the first table once no configured endpoint is known to belong to another
// cluster. Those in the table do not; all others are asked.
func (c *Core) checkEndpoints(now env.Instant, ep int, t *table) {
	id := &c.identity
	id.first, id.from, id.until = t, ep, now.Add(c.cfg.AttemptTimeout/identityWaitPart)
	for i := range c.endpoints {
		e := &c.endpoints[i]
		e.doubtful = i != ep && e.address != "" && !e.unreachable && !t.listed[e.address] && (t.cluster != 0 || t.partitions > 0)
		if e.doubtful && e.connected {
			c.askIdentity(i)
		}
	}
	c.endpointsChecked(now)
}

// endpointsChecked ends the wait for other endpoints if there is nothing to wait for.
func (c *Core) endpointsChecked(now env.Instant) {
	id := &c.identity
	if id.first == nil {
		return
	}
	for i := range c.endpoints {
		if c.endpoints[i].doubtful && now < id.until {
			return
		}
	}
	t := id.first
	id.first = nil
	c.adopt(now, id.from, t)
}

// askIdentity asks an endpoint for its table, only to learn its cluster.
func (c *Core) askIdentity(ep int) {
	e := &c.endpoints[ep]
	e.question = c.newID(slotMask)
	c.out.Sends = append(c.out.Sends, Send{Endpoint: ep, Request: &kvpb.Request{Id: e.question, Kind: kvpb.RequestKind_TABLE}})
}

// identityAnswered handles the answer. A node without a table serves nobody, so its cluster does
// not matter.
func (c *Core) identityAnswered(now env.Instant, ep int, resp *kvpb.Response) {
	e := &c.endpoints[ep]
	e.question, e.doubtful = 0, false
	t, message := c.tableIn(resp)
	switch first := c.identity.first; {
	case message != "":
	case first != nil && t.contradicts(first):
		c.identity.first, c.identity.final = nil, true
		c.endWrongCluster(now, fmt.Sprintf("%s and %s belong to different clusters", c.nameOf(c.identity.from), c.nameOf(ep)))
	case c.routes.known && c.sameCluster(now, ep, resp.Id, &t):
		c.adopt(now, ep, &t)
	}
	c.endpointsChecked(now)
}

// Unreachable says that the shell could not connect to the endpoint, and keeps trying.
func (c *Core) Unreachable(now env.Instant, ep int) {
	e := &c.endpoints[ep]
	if e.connected || e.gone || c.closed {
		return
	}
	e.unreachable, e.doubtful = true, false
	c.endpointsChecked(now)
	c.advance(now)
}

// fromAnotherCluster tells whether the answer proves that the node belongs to another cluster.
func (c *Core) fromAnotherCluster(o *op, resp *kvpb.Response) bool {
	switch resp.Code {
	case kvpb.Code_WRONG_CLUSTER:
		return true
	case kvpb.Code_INVALID:
		// Nodes from before there were cluster ids: the partition of a key never changes.
		reason := resp.RejectionReason()
		return c.sharded() && c.routes.cluster == 0 &&
			(reason == kvpb.Reason_KEY_IN_OTHER_PARTITION && !o.txn || reason == kvpb.Reason_NO_SUCH_PARTITION)
	}
	return false
}

// sameCluster tells whether a table belongs to the client's cluster.
func (c *Core) sameCluster(now env.Instant, ep int, id uint64, t *table) bool {
	if !c.routes.known || !t.contradicts(&c.routes.table) {
		return true
	}
	c.markForeign(now, ep, id)
	return false
}

// markForeign stops using an endpoint until it reconnects, since its answer to the request with
// this id proves that it belongs to another cluster.
func (c *Core) markForeign(now env.Instant, ep int, id uint64) {
	e := &c.endpoints[ep]
	if e.gone || id>>slotBits <= e.since {
		return // the connection ended, and who is there now is another matter
	}
	e.connected, e.foreign, e.asked = false, true, 0
	c.identity.foreign = c.nameOf(ep)
	c.aims++
	c.deposed(ep)
	c.checkReachable(now)
}

// checkReachable finds out whether the client's cluster can be reached. If only nodes of another
// one can, it probably was re-created or restored: operations then fail, after AttemptTimeout if
// other endpoints may still connect.
func (c *Core) checkReachable(now env.Instant) {
	id := &c.identity
	foreign, others := false, false
	for i := range c.endpoints {
		e := &c.endpoints[i]
		if e.connected {
			foreign = false
			break
		}
		foreign = foreign || e.foreign
		others = others || !e.foreign && !e.gone
	}
	switch {
	case id.final:
	case !foreign:
		id.failAt, id.wrong = env.Never, ""
	case id.wrong != "":
	case !others:
		id.failAt = now
	case id.failAt == env.Never:
		id.failAt = now.Add(c.cfg.AttemptTimeout)
	}
}

func (c *Core) identityAt() env.Instant {
	if c.identity.first != nil {
		return c.identity.until
	}
	return c.identity.failAt
}

func (c *Core) tickIdentity(now env.Instant) {
	c.endpointsChecked(now)
	if c.identity.failAt <= now {
		c.endWrongCluster(now, fmt.Sprintf("%s belongs to another cluster than this client", c.identity.foreign))
	}
}

// endWrongCluster ends all operations, now and later. What was sent may have taken effect in the
// client's cluster.
func (c *Core) endWrongCluster(now env.Instant, why string) {
	c.identity.failAt, c.identity.wrong = env.Never, why
	c.endAll(now, ReasonWrongCluster, why)
}

func (c *Core) nameOf(ep int) string {
	if address := c.endpoints[ep].address; address != "" {
		return address
	}
	return fmt.Sprintf("endpoint %d", ep)
}
