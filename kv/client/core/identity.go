package core

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// identityHandler acts on the conclusions of identity.
type identityHandler interface {
	// adoptTable receives a routing table that belongs to the client's cluster.
	adoptTable(now env.Instant, t *table)
	// endAll ends every operation.
	endAll(now env.Instant, reason Reason, message string)
}

// identity binds the client to the cluster of its first routing table, and detects the endpoints
// that belong to another cluster (CORE-13).
type identity struct {
	cfg       *Config
	routes    *routes
	endpoints *endpointSet
	ops       *opTable
	out       *Output
	handler   identityHandler

	// first is the first table, which came from the endpoint firstFrom. It is held back until the
	// other endpoints have been verified, at the latest until verifyUntil, and is nil afterwards.
	first       *table
	firstFrom   int
	verifyUntil env.Instant

	// lastForeign names the latest endpoint that was found to belong to another cluster. failAt is
	// when operations will fail because only such endpoints are reachable.
	lastForeign string
	failAt      env.Instant
	// failure is the reason why all operations fail, or "" if they do not. It is permanent if the
	// configured endpoints belong to different clusters.
	failure   string
	permanent bool
}

// The first operations wait for up to AttemptTimeout / verifyTimeoutDivisor for endpoints whose
// cluster is unknown.
const verifyTimeoutDivisor = 4

// verifying reports whether the first table has arrived but is being held back.
func (id *identity) verifying() bool { return id.first != nil }

// verify holds back the first table, from endpoint ep, while it checks that no configured endpoint
// belongs to another cluster. It probes every endpoint that the table does not list.
func (id *identity) verify(now env.Instant, ep int, t *table) {
	id.first, id.firstFrom, id.verifyUntil = t, ep, now.Add(id.cfg.AttemptTimeout/verifyTimeoutDivisor)
	for i := range id.endpoints.all {
		e := &id.endpoints.all[i]
		e.unverified = i != ep && e.address != "" && !e.unreachable && !t.listed[e.address] && (t.cluster != 0 || t.sharded())
		if e.unverified && e.connected {
			id.probe(i)
		}
	}
	id.finishVerification(now)
}

// finishVerification releases the first table once no endpoint is left to wait for.
func (id *identity) finishVerification(now env.Instant) {
	if !id.verifying() {
		return
	}
	for i := range id.endpoints.all {
		if id.endpoints.all[i].unverified && now < id.verifyUntil {
			return
		}
	}
	t := id.first
	id.first = nil
	id.handler.adoptTable(now, t)
}

// connected handles a new connection. It probes the endpoint if that is unverified, or if the
// client has not learned the cluster's ID yet.
func (id *identity) connected(now env.Instant, ep int) {
	id.checkReachable(now)
	if id.endpoints.all[ep].unverified || id.cfg.Sharded && id.routes.known && id.routes.cluster == 0 {
		id.probe(ep)
	}
}

// probe asks an endpoint for its routing table in order to learn which cluster it belongs to.
func (id *identity) probe(ep int) {
	e := &id.endpoints.all[ep]
	e.probe = id.ops.newDetachedID()
	id.out.Sends = append(id.out.Sends, Send{Endpoint: ep, Request: &kvpb.Request{Id: e.probe, Kind: kvpb.RequestKind_TABLE}})
}

func (id *identity) probeAnswered(now env.Instant, ep int, resp *kvpb.Response) {
	e := &id.endpoints.all[ep]
	e.probe, e.unverified = 0, false
	t, problem := id.routes.parse(resp)
	switch {
	case problem != "": // a node without a table serves no requests, so its cluster does not matter
	case id.verifying() && t.contradicts(id.first):
		id.first, id.permanent = nil, true
		id.fail(now, fmt.Sprintf("%s and %s belong to different clusters", id.endpoints.name(id.firstFrom), id.endpoints.name(ep)))
	case id.routes.known && id.checkTable(now, ep, resp.Id, &t):
		id.handler.adoptTable(now, &t)
	}
	id.finishVerification(now)
}

// isForeign reports whether the endpoint that responded to o belongs to another cluster. It marks
// the endpoint if this response is the proof.
func (id *identity) isForeign(now env.Instant, o *op, ep int, resp *kvpb.Response) bool {
	proof := resp.Code == kvpb.Code_WRONG_CLUSTER
	if resp.Code == kvpb.Code_INVALID && id.routes.sharded() && id.routes.cluster == 0 {
		// These nodes predate cluster IDs, but within a cluster a key never changes its partition.
		reason := resp.RejectionReason()
		proof = reason == kvpb.Reason_KEY_IN_OTHER_PARTITION && !o.txn || reason == kvpb.Reason_NO_SUCH_PARTITION
	}
	if proof {
		id.markForeign(now, ep, resp.Id)
	}
	return proof || id.endpoints.all[ep].foreign
}

// checkTable reports whether a table belongs to the client's cluster. If it does not, checkTable
// marks the endpoint that returned it for the given request.
func (id *identity) checkTable(now env.Instant, ep int, request uint64, t *table) bool {
	if !id.routes.known || !t.contradicts(&id.routes.table) {
		return true
	}
	id.markForeign(now, ep, request)
	return false
}

// markForeign stops using an endpoint until it reconnects, because its response to the given
// request proves that it belongs to another cluster.
func (id *identity) markForeign(now env.Instant, ep int, request uint64) {
	e := &id.endpoints.all[ep]
	if e.hungUp || request>>slotBits <= e.connectedAt {
		return // that connection has ended, and another node may be at the address now
	}
	e.foreign = true
	id.lastForeign = id.endpoints.name(ep)
	id.endpoints.disconnect(ep)
	id.checkReachable(now)
}

// checkReachable determines whether the client's cluster can be reached. If only nodes of another
// cluster can, the cluster was probably re-created or restored. Operations then fail: at once, or
// after AttemptTimeout if other endpoints may still connect.
func (id *identity) checkReachable(now env.Instant) {
	onlyForeign, othersMayConnect := false, false
	for i := range id.endpoints.all {
		e := &id.endpoints.all[i]
		if e.connected {
			onlyForeign = false
			break
		}
		onlyForeign = onlyForeign || e.foreign
		othersMayConnect = othersMayConnect || !e.foreign && !e.hungUp
	}
	switch {
	case id.permanent:
	case !onlyForeign:
		id.failAt, id.failure = env.Never, ""
	case id.failure != "":
	case !othersMayConnect:
		id.failAt = now
	case id.failAt == env.Never:
		id.failAt = now.Add(id.cfg.AttemptTimeout)
	}
}

// deadline returns when tick must be called next.
func (id *identity) deadline() env.Instant {
	if id.verifying() {
		return id.verifyUntil
	}
	return id.failAt
}

func (id *identity) tick(now env.Instant) {
	id.finishVerification(now)
	if id.failAt <= now {
		id.fail(now, fmt.Sprintf("%s belongs to another cluster than this client", id.lastForeign))
	}
}

// fail ends all operations and makes new ones fail. Requests that were already sent may have taken
// effect in the client's cluster.
func (id *identity) fail(now env.Instant, why string) {
	id.failAt, id.failure = env.Never, why
	id.handler.endAll(now, ReasonWrongCluster, why)
}

// stop abandons the verification and the pending failure, if any.
func (id *identity) stop() { id.first, id.failAt = nil, env.Never }
