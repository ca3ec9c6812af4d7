package usage

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	// budgetShare is the inverse of the share of the time that counting may take (USAGE-2).
	budgetShare = 50
	// maxCredit bounds the counting time that an idle node saves up.
	maxCredit = time.Second
	// pauseFactor is the length of the pause after a count that overdraws the budget, as a multiple
	// of the count's duration. It spreads a long pass out, so that clients hardly notice it.
	pauseFactor = 3
)

// replicaID identifies a replica. A new replica of a partition does not inherit its predecessor's
// count.
type replicaID struct{ partition, replica uint64 }

// replicaState is what the latest status says about a replica.
type replicaState struct {
	id      replicaID
	applied uint64
	leads   bool
}

// count is a key count with the time at which it began.
type count struct {
	machine.KeyCount
	at time.Time
}

// keyMeter decides which replicas to count, and keeps the results.
type keyMeter struct {
	count func(context.Context, uint64) (machine.KeyCount, error)
	// credit is the counting time that was available at creditAt. It is negative after a long pass.
	// Only refresh uses these fields.
	credit   time.Duration
	creditAt time.Time

	mu sync.Mutex
	// replicas lists the leaders first.
	replicas []replicaState
	counts   map[replicaID]count
}

func newKeyMeter(countKeys func(context.Context, uint64) (machine.KeyCount, error)) *keyMeter {
	return &keyMeter{count: countKeys, credit: maxCredit, creditAt: time.Now(), counts: map[replicaID]count{}}
}

// setReplicas records the node's replicas, and forgets the counts of all others.
func (k *keyMeter) setReplicas(groups []*kvpb.GroupStatus) {
	var leaders, followers []replicaState
	held := map[replicaID]bool{}
	for _, g := range groups {
		r := replicaState{id: replicaID{g.Group, g.Replica}, applied: g.Applied, leads: g.LeaderNode == raft.ReplicaID(g.Replica).Node()}
		held[r.id] = true
		switch {
		case g.Group == placement.MetaGroup || g.Replica == 0:
		case r.leads:
			leaders = append(leaders, r)
		default:
			followers = append(followers, r)
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.replicas = slices.Concat(leaders, followers)
	maps.DeleteFunc(k.counts, func(id replicaID, _ count) bool { return !held[id] })
}

// refresh makes one pass over the replicas. A pass that starts with credit counts all leaders, even
// if that overdraws the budget, so that rare requests still renew the totals of a large cluster.
// Followers are counted only while credit is left.
func (k *keyMeter) refresh(ctx context.Context) {
	k.mu.Lock()
	replicas := k.replicas
	k.mu.Unlock()
	funded := k.hasCredit()
	for _, r := range replicas {
		k.mu.Lock()
		last, known := k.counts[r.id]
		k.mu.Unlock()
		switch {
		case ctx.Err() != nil:
			return
		case known && last.Index >= r.applied:
		case r.leads && (funded || !known), k.hasCredit():
			k.recount(ctx, r.id)
		}
	}
}

// hasCredit adds the credit that has accrued, and reports whether there is any.
func (k *keyMeter) hasCredit() bool {
	now := time.Now()
	k.credit, k.creditAt = min(k.credit+now.Sub(k.creditAt)/budgetShare, maxCredit), now
	return k.credit > 0
}

// recount counts one replica. An error leaves its previous count in place; a failed engine is
// reported by the node.
func (k *keyMeter) recount(ctx context.Context, id replicaID) {
	start := time.Now()
	c, err := k.count(ctx, id.partition)
	took := time.Since(start)
	if err == nil && uint64(c.Owner) == id.replica {
		k.mu.Lock()
		k.counts[id] = count{c, start}
		k.mu.Unlock()
	}
	k.credit -= took
	if k.credit > 0 {
		return
	}
	sleep.For(ctx, pauseFactor*took)
}

// addTo sets the key count of each group that has one.
func (k *keyMeter) addTo(groups []*kvpb.GroupStatus) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, g := range groups {
		c, known := k.counts[replicaID{g.Group, g.Replica}]
		if !known {
			continue
		}
		g.KeyCount = &kvpb.KeyCount{Keys: c.Keys, Expiring: c.Expiring, Bytes: c.Bytes, Index: c.Index}
		if c.Index < g.Applied {
			g.KeyCount.AgeMs = uint64(max(time.Since(c.at).Milliseconds(), 1))
		}
	}
}
