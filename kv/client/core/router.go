package core

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// router maps keys to groups, tracks the leader of each group, and chooses the endpoint for each
// attempt.
type router struct {
	routes    *routes
	groups    *groupSet
	endpoints *endpointSet
	maxBatch  int

	// next is the round-robin position among all endpoints. Requests for the routing table have
	// their own position: if they moved in step with operations, they might always reach the same
	// endpoint.
	next, nextForTable int
}

// groupOf returns the group that stores key.
func (r *router) groupOf(now env.Instant, key []byte) *group {
	if r.routes.sharded() {
		return r.partition(now, r.routes.partitionOf(key))
	}
	return r.groups.only
}

// partition returns the group of a partition, and creates it on first use.
func (r *router) partition(now env.Instant, number int) *group {
	g := r.groups.byPartition[number-1]
	if g == nil {
		g = r.groups.add(uint64(number), now)
		r.groups.byPartition[number-1] = g
		r.guessLeader(now, g)
	}
	return g
}

// watchGroup returns the group of WatchOp.Partition, or a message if there is no such partition.
func (r *router) watchGroup(now env.Instant, partition int) (g *group, invalid string) {
	switch {
	case partition > r.routes.partitions || partition == 0 && r.routes.sharded():
		return nil, fmt.Sprintf("there is no partition %d: the cluster has %d", partition, r.routes.partitions)
	case partition == 0:
		return r.groups.only, ""
	}
	return r.partition(now, partition), ""
}

// scanGroup sets the start of a scan's page, and returns the group to read it from. It returns a
// message instead if the cursor does not fit the cluster.
func (r *router) scanGroup(now env.Instant, o *op) (g *group, invalid string) {
	t := &r.routes.table
	p := pageStart(t, &o.spec)
	o.pageStart = &p
	switch {
	case p.partitions != uint64(t.partitions) || p.seed != t.seed && t.sharded():
		return nil, fmt.Sprintf("the cursor belongs to another cluster, with %d partitions and seed %d, not %d and %d",
			p.partitions, p.seed, t.partitions, t.seed)
	case !t.sharded():
		return r.groups.only, ""
	}
	return r.partition(now, int(p.partition)), ""
}

// batchGroup returns the group that a batch is sent to, or a message if the batch is invalid. A
// batch that spans partitions becomes a transaction and goes to its coordinator partition, unless
// it consists of Gets: then it has to be split, and there is neither a group nor a message.
func (r *router) batchGroup(now env.Instant, o *op) (g *group, invalid string) {
	if o.spec.hasRanges() {
		o.spec.Items = r.routes.withDigests(o.spec.Items)
	}
	t, items := &r.routes.table, o.spec.Items
	first, other := r.groupOf(now, items[0].Key), 1
	for other < len(items) && (!t.sharded() || t.partitionOf(items[other].Key) == int(first.id)) {
		other++
	}
	if i := slices.IndexFunc(items[:other], func(it Item) bool { return t.spansPartitions(&it) }); i >= 0 {
		other = i
	}
	switch {
	case o.read && !o.txn && len(items) > r.maxBatch: // too many for one read request
		return nil, ""
	case other == len(items):
		return first, ""
	case o.read && o.spec.Stale:
		invalid = "stale reads of several partitions cannot be atomic: use a multi-get"
	case o.read && !o.txn:
		return nil, ""
	case o.spec.NoSession:
		invalid = "such a batch needs a session"
	default:
		o.txn = true
		return r.partition(now, t.coordinatorOf(items)), ""
	}
	return nil, fmt.Sprintf("items 0 and %d are in different partitions (%d and %d): %s",
		other, first.id, t.partitionOf(items[other].Key), invalid)
}

// pick returns the endpoint for the operation's next attempt: the leader if it is known, and
// otherwise the best endpoint in round-robin order. It returns -1 if no endpoint is connected.
func (r *router) pick(now env.Instant, o *op) int {
	g := o.group
	if g == nil { // a request for the routing table
		if ep := r.routes.newerAt; o.attempts == 0 && r.endpoints.connected(ep) {
			return ep
		}
		return r.roundRobin(now, o, nil, &r.nextForTable)
	}
	leader := g.leader.ep
	useLeader := !o.anyReplica() && r.endpoints.connected(leader)
	r.resolveReplicas(now, g, !useLeader)
	if useLeader && leader != o.avoid-1 {
		return leader
	}
	return r.roundRobin(now, o, g.replicas, &r.next)
}

// roundRobin returns the endpoint with the best rank. It breaks ties among the replicas by the
// group's position, and among the other endpoints by the position next, and advances that position.
func (r *router) roundRobin(now env.Instant, o *op, replicas []int, next *int) int {
	best, bestRank, nextReplica := -1, rankUnusable, 0
	n := len(replicas)
	for i := range n {
		at := (o.group.nextReplica + i) % n
		if rank := r.rank(now, o, replicas[at], true); rank < bestRank {
			best, bestRank, nextReplica = replicas[at], rank, (at+1)%n
		}
	}
	isReplica := best >= 0
	n = len(r.endpoints.all)
	for i := range n {
		ep := (*next + i) % n
		if rank := r.rank(now, o, ep, false); rank < bestRank && !slices.Contains(replicas, ep) {
			best, bestRank, isReplica = ep, rank, false
		}
	}
	switch {
	case isReplica:
		o.group.nextReplica = nextReplica
	case best >= 0:
		*next = (best + 1) % n
	}
	return best
}

// rankUnusable is worse than the rank of any connected endpoint.
const rankUnusable = 9

// rank returns how suitable an endpoint is for the operation; lower is better. Replicas come before
// other endpoints, and healthy endpoints before those that were recently silent or unfit. Next are
// the endpoint that has just failed this operation and, last, endpoints that have left the routing
// table.
func (r *router) rank(now env.Instant, o *op, ep int, isReplica bool) int {
	e := &r.endpoints.all[ep]
	penalty := 0
	switch {
	case !e.connected:
		return rankUnusable
	case ep == o.avoid-1:
		penalty = 2
	case e.avoidUntil > now || o.anyReplica() && !o.group.fit(now, ep):
		penalty = 1
	}
	switch {
	case isReplica:
		return [...]int{0, 1, 4}[penalty]
	case e.unlisted:
		return 6 + penalty
	}
	return [...]int{2, 3, 5}[penalty]
}

// resolveReplicas updates the endpoints of a group's replicas if they may have changed. With dial,
// it adds endpoints for the replicas that have none.
func (r *router) resolveReplicas(now env.Instant, g *group, dial bool) {
	if !r.routes.sharded() || g.resolvedAt == r.endpoints.generation && (g.complete || !dial) {
		return
	}
	g.resolvedAt, g.complete, g.replicas = r.endpoints.generation, true, g.replicas[:0]
	for _, node := range r.routes.places[g.id-1].replicas {
		address := r.routes.nodes[node]
		ep := r.endpoints.find(address, node)
		if ep < 0 && dial {
			ep = r.endpoints.findOrDial(now, address, node)
		}
		switch {
		case ep < 0:
			g.complete = false
		case !slices.Contains(g.replicas, ep):
			g.replicas = append(g.replicas, ep)
		}
	}
}

// confirmLeader records that ep gave a response that only a leader gives, to a request sent at the
// given time. It reports whether this established a new leader.
func (r *router) confirmLeader(now env.Instant, g *group, ep int, sent env.Instant) bool {
	if g.leader.confirmed && (g.leader.ep == ep || sent < g.leader.since) || r.endpoints.all[ep].hungUp {
		// The leader is already known, or the request predates the confirmation of the current one.
		return false
	}
	g.leader = leadership{ep: ep, confirmed: true, since: now}
	return true
}

// learnFromRejection updates the group's leader after ep has rejected a request that needs a
// leader. It reports whether the rejection confirmed a new leader.
func (r *router) learnFromRejection(now env.Instant, g *group, ep int, sent env.Instant, resp *kvpb.Response) bool {
	switch resp.Code {
	case kvpb.Code_SESSION_UNKNOWN, kvpb.Code_SEQUENCE_TOO_OLD, kvpb.Code_WINDOW_FULL, kvpb.Code_ABORTED:
		return r.confirmLeader(now, g, ep, sent) // these codes result from applying the log
	case kvpb.Code_NOT_LEADER, kvpb.Code_WRONG_PARTITION, kvpb.Code_UNAVAILABLE:
		if g.leader.ep == ep && (!g.leader.confirmed || sent >= g.leader.since) {
			g.leader = noLeader
		}
		if !g.leader.confirmed {
			r.followHint(now, g, ep, resp)
		}
	}
	return false
}

// followHint adopts the leader that a response from ep names, and dials it if it is new.
func (r *router) followHint(now env.Instant, g *group, ep int, resp *kvpb.Response) {
	address := resp.LeaderAddress
	if address == "" {
		address = r.routes.nodes[resp.LeaderNode]
	}
	if hint := r.endpoints.findOrDial(now, address, resp.LeaderNode); hint >= 0 && hint != ep {
		g.leader = leadership{ep: hint}
	}
}

// guessLeader adopts the leader in the routing table if the group has no presumed leader.
func (r *router) guessLeader(now env.Instant, g *group) {
	if node := r.routes.places[g.id-1].leader; node != 0 && g.leader == noLeader {
		if ep := r.endpoints.findOrDial(now, r.routes.nodes[node], node); ep >= 0 {
			g.leader = leadership{ep: ep}
		}
	}
}
