package replica

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/raft"
)

// yieldTimeouts is the number of election timeouts for which a stuck leader that has stepped down
// does not campaign.
const yieldTimeouts = 10

// watchInterval keeps the watch out of most turns of a busy replica.
const watchInterval = 50 * time.Millisecond

// stuckWatch notices a leader that completes no write (HEALTH-9). Its heartbeats may still get
// responses, so the Raft core sees nothing wrong. Followers keep the watch too, or a series of
// leaders that all fail could hide an outage.
type stuckWatch struct {
	// waiting is set while the replica has entries that are not applied. Its applied index has then
	// not changed since that time.
	waiting bool
	applied uint64
	since   env.Instant
	// stalled sums up the earlier stalls that the entry at index awaited has been through. A link that
	// lets a few entries pass whenever it is reconnected would otherwise hide that no write is in
	// time.
	awaited uint64
	stalled time.Duration
	// late is set if the last awaited entry took StuckAfter. The next one has to show that this is
	// over.
	late bool
	// The replica is unfit to lead until yieldUntil.
	yieldUntil env.Instant
	nextCheck  env.Instant
}

func (w *stuckWatch) waited(now env.Instant) time.Duration {
	if !w.waiting {
		return 0
	}
	return w.stalled + now.Sub(w.since)
}

func (w *stuckWatch) isStuck(now env.Instant) bool {
	return w.late || w.waited(now) >= health.StuckAfter
}

// observe records the replica's applied and last index.
func (w *stuckWatch) observe(now env.Instant, applied, last uint64) {
	switch waiting := last > applied; {
	case waiting != w.waiting || applied >= w.awaited:
		w.late = waiting && w.waited(now) >= health.StuckAfter
		w.waiting, w.awaited, w.stalled = waiting, last, 0
	case applied == w.applied:
		return
	case now.Sub(w.since) >= health.TestLinksAfter:
		w.stalled += now.Sub(w.since)
	}
	w.applied, w.since = applied, now
}

// Stuck reports whether the replica leads, but cannot complete writes.
func (r *Replica) Stuck(now env.Instant) bool {
	pending := r.raft.LastIndex() > r.applied
	return r.runningLeader() && (r.halt.damage != nil || pending && r.waitedTooLong(now))
}

// waitedTooLong has less patience if the node's links are known to be lossy. Their connections may
// let entries pass just often enough to stay below StuckAfter.
func (r *Replica) waitedTooLong(now env.Instant) bool {
	return r.stuck.isStuck(now) || r.health.LosesLargeMessages() && r.stuck.waited(now) >= health.TestLinksAfter
}

// watchProgress must be called in each turn from nextCheck on, after the proposals.
func (r *Replica) watchProgress(now env.Instant) {
	w := &r.stuck
	w.observe(now, r.applied, r.raft.LastIndex())
	if !w.isStuck(now) { // Otherwise the next turn must notice that a write has completed.
		w.nextCheck = now.Add(watchInterval)
	}
	if r.raft.Role() != raft.Leader || w.waited(now) < health.TestLinksAfter || r.raft.Commit() > r.applied {
		return
	}
	r.health.TestLinks()
	// A transfer cannot work, because no follower gets the last entries.
	if r.health.LosesLargeMessages() && r.membership.othersHaveMajority() {
		w.yieldUntil = now.Add(yieldTimeouts * r.electionTimeout)
	}
}

// othersHaveMajority reports whether the other voters that respond could elect a leader without
// this replica, and commit its entries. A slow or damaged voter counts, but cannot be that leader.
func (ms *Membership) othersHaveMajority() bool {
	able, successor := 0, false
	for _, m := range ms.raft.Configuration().Members {
		id := raft.ReplicaID(m.ID)
		if m.Voter && id != ms.id && ms.isActive(id) && !ms.health.ShorterOfSpace(env.NodeID(m.Node())) {
			able++
			successor = successor || !ms.muchSlower(m)
		}
	}
	return successor && able > len(ms.raft.Voters())/2
}
