package core

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// silenceTimeouts is how many AttemptTimeouts an endpoint is avoided for after it has been silent.
const silenceTimeouts = 4

// endpoint is what the client knows about one server.
type endpoint struct {
	address   string
	node      uint64
	connected bool
	// waitingSince is when the first request after the last response was sent, or 0 if there has
	// been none. Watches do not count, because nodes hold on to them.
	waitingSince env.Instant
	lastResponse env.Instant
	// latency is how long the last response took, unless the node delayed it on purpose.
	latency time.Duration
	// avoidUntil is set when the endpoint has been silent.
	avoidUntil env.Instant

	// learned is set if the endpoint came from a leader hint or the routing table rather than from
	// the configuration. unlisted is set if a learned endpoint is not in the current routing table.
	learned, unlisted bool
	// lastUsed is when the endpoint last connected or was sent a request.
	lastUsed env.Instant
	window   window
	// hungUp is set once the core has asked the shell to disconnect. vacant is set once the shell
	// has done so, after which the endpoint's number may be reused.
	hungUp, vacant bool

	// foreign is set if the endpoint turned out to belong to another cluster and has not
	// reconnected since.
	foreign bool
	// unverified is set while the endpoint's cluster has to be checked. probe is the ID of the
	// request that does so, or 0.
	unverified bool
	probe      uint64
	// unreachable is set if the shell's latest attempt to connect failed.
	unreachable bool
	// connectedAt is opTable.counter at the time of connecting. Requests with a higher counter
	// belong to the current connection.
	connectedAt uint64
	// refused is set if the node and the client did not accept each other's credentials, until the
	// node's next response.
	refused bool
}

// endpointSet holds the known servers. It adds the endpoints that the client learns about, and
// disconnects them when they are idle or their number is needed (CORE-16).
type endpointSet struct {
	cfg    *Config
	table  *table
	groups *groupSet
	// inFlight are the operations that wait for a response.
	inFlight *list
	out      *Output

	// all are indexed by endpoint number.
	all []endpoint
	// generation increases whenever the mapping from nodes to endpoints may have changed.
	generation uint64
	// idleAt is when an endpoint may next have been idle for EndpointIdle. evictAt is the earliest
	// time of the next eviction.
	idleAt, evictAt env.Instant
}

func configuredEndpoints(cfg *Config) []endpoint {
	all := make([]endpoint, cfg.Endpoints)
	for i, address := range cfg.Addresses {
		all[i].address = address
	}
	for i, node := range cfg.Nodes {
		all[i].node = node
	}
	return all
}

// name identifies an endpoint in errors.
func (s *endpointSet) name(ep int) string {
	if address := s.all[ep].address; address != "" {
		return address
	}
	return fmt.Sprintf("endpoint %d", ep)
}

// connected reports whether requests can be sent to ep, which may be -1.
func (s *endpointSet) connected(ep int) bool { return ep >= 0 && s.all[ep].connected }

// hasConfirmedLeader reports whether the group has a confirmed leader that is connected.
func (s *endpointSet) hasConfirmedLeader(g *group) bool {
	return g.leader.confirmed && s.all[g.leader.ep].connected
}

// noteResponse records that the endpoint is alive, and which node it is.
func (s *endpointSet) noteResponse(now env.Instant, ep int, node uint64) {
	e := &s.all[ep]
	e.waitingSince, e.lastResponse, e.avoidUntil, e.refused = 0, now, 0, false
	if node != 0 && node != e.node && !e.hungUp {
		e.node = node
		s.generation++
	}
}

// disconnect stops sending to the endpoint.
func (s *endpointSet) disconnect(ep int) {
	s.all[ep].connected, s.all[ep].waitingSince = false, 0
	s.all[ep].latency = 0
	s.generation++
	s.groups.forgetLeader(ep)
}

// suspect examines the endpoint that has not responded to the operation's current attempt. If the
// endpoint has been completely silent for AttemptTimeout, suspect avoids it and returns true.
func (s *endpointSet) suspect(now env.Instant, o *op) bool {
	e := &s.all[o.cur.ep]
	since := e.waitingSince
	if o.spec.Kind == Watch { // no response is due before the watch's wait is over
		since = max(e.lastResponse, o.cur.sent.Add(o.spec.Watch.Wait))
	} else if wait := o.spec.keyspaceWait(); wait > 0 {
		since = max(e.lastResponse, o.cur.sent.Add(wait))
	}
	if since == 0 || now.Sub(since) < s.cfg.AttemptTimeout {
		return false // the node is alive; only this request or its response is slow or lost
	}
	e.avoidUntil = now.Add(silenceTimeouts * s.cfg.AttemptTimeout)
	s.groups.forgetLeader(o.cur.ep)
	return true
}

// mostlyRefused reports whether every endpoint has refused the client or is unreachable, and more
// than half have refused it (CORE-19).
func (s *endpointSet) mostlyRefused() bool {
	refused, unreachable := 0, 0
	for i := range s.all {
		switch e := &s.all[i]; {
		case e.hungUp:
		case e.refused:
			refused++
		case e.unreachable:
			unreachable++
		default:
			return false
		}
	}
	return refused > unreachable
}

// markUnlisted flags the learned endpoints that a new routing table does not list.
func (s *endpointSet) markUnlisted() {
	for i := range s.all {
		e := &s.all[i]
		e.unlisted = e.learned && !s.table.listed[e.address]
	}
}

// find returns the endpoint with this address or, failing that, this node. It returns -1 if there
// is none.
func (s *endpointSet) find(address string, node uint64) int {
	if address != "" {
		for i := range s.all {
			if s.all[i].address == address {
				return i
			}
		}
	}
	if node != 0 {
		for i := range s.all {
			e := &s.all[i]
			// A sharded cluster publishes its addresses, so a disconnected endpoint with another
			// address is a former address of the node.
			if e.node == node && (e.connected || address == "" || !s.table.sharded()) {
				return i
			}
		}
	}
	return -1
}

// findOrDial returns the endpoint of a node, and adds one if the address is unknown. It returns -1
// if it cannot add an endpoint.
func (s *endpointSet) findOrDial(now env.Instant, address string, node uint64) int {
	if ep := s.find(address, node); ep >= 0 {
		return ep
	}
	if address == "" || len(s.cfg.Addresses) == 0 {
		return -1
	}
	ep := s.allocate(now)
	if ep < 0 {
		return -1
	}
	sharded := s.table.sharded()
	s.all[ep] = endpoint{address: address, node: node, learned: true, unlisted: sharded && !s.table.listed[address], lastUsed: now}
	s.out.Dials = append(s.out.Dials, Dial{Endpoint: ep, Address: address})
	if sharded {
		s.idleAt = min(s.idleAt, now.Add(s.cfg.EndpointIdle))
	}
	return ep
}

// allocate returns the number for a new endpoint. If all numbers are taken it returns -1, and may
// start an eviction so that a later call succeeds.
func (s *endpointSet) allocate(now env.Instant) int {
	for i := range s.all {
		if s.all[i].vacant {
			return i
		}
	}
	if n := len(s.all); n < s.cfg.MaxEndpoints {
		s.all = append(s.all, endpoint{})
		return n
	}
	if s.table.sharded() && s.evictAt <= now {
		s.evictAt = now.Add(s.cfg.AttemptTimeout)
		s.evict(now)
	}
	return -1
}

// evict disconnects the endpoint that has been idle longest, unless another one is being
// disconnected.
func (s *endpointSet) evict(now env.Instant) {
	oldest := -1
	for ep := range s.all {
		e := &s.all[ep]
		if e.hungUp {
			return
		}
		if s.idleFor(now, ep, s.cfg.AttemptTimeout) && (oldest < 0 || e.lastUsed < s.all[oldest].lastUsed) {
			oldest = ep
		}
	}
	if oldest >= 0 {
		s.hangUp(oldest)
	}
}

// idleFor reports whether ep is a learned endpoint that has been idle for at least d.
func (s *endpointSet) idleFor(now env.Instant, ep int, d time.Duration) bool {
	e := &s.all[ep]
	if !e.learned || e.hungUp || now < e.lastUsed.Add(d) {
		return false
	}
	for o := s.inFlight.head; o != nil; o = o.next {
		if o.cur.ep == ep {
			return false
		}
	}
	return true
}

// hangUpIdle disconnects idle endpoints. They are dialed again when they are needed.
func (s *endpointSet) hangUpIdle(now env.Instant) {
	if now < s.idleAt {
		return
	}
	s.idleAt = env.Never
	for ep := range s.all {
		e := &s.all[ep]
		switch {
		case !e.learned || e.hungUp:
		case s.idleFor(now, ep, s.cfg.EndpointIdle):
			s.hangUp(ep)
		default:
			at := e.lastUsed.Add(s.cfg.EndpointIdle)
			if at <= now { // a request to the endpoint is still in flight
				at = now.Add(s.cfg.EndpointIdle)
			}
			s.idleAt = min(s.idleAt, at)
		}
	}
}

// hangUp asks the shell to disconnect. The groups forget the endpoint, because its number will be
// given to another node.
func (s *endpointSet) hangUp(ep int) {
	s.all[ep] = endpoint{hungUp: true}
	s.generation++
	s.groups.forgetLeader(ep)
	s.groups.markFit(ep)
	s.out.Hangups = append(s.out.Hangups, ep)
}
