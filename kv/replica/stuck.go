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

// stuckWatch notices a leader that completes no write (HEALTH-9). Its heartbeats may still get
// responses, so the Raft core sees nothing wrong.
type stuckWatch struct {
	// waiting is set while the replica leads and has entries that are not applied. The applied index
	// has then been applied since that time.
	waiting bool
	applied uint64
	since   env.Instant
	// The replica is unfit to lead until yieldUntil.
	yieldUntil env.Instant
}

func (w *stuckWatch) waited(now env.Instant) time.Duration {
	if !w.waiting {
		return 0
	}
	return now.Sub(w.since)
}

// Stuck reports whether the replica leads, but cannot complete writes.
func (r *Replica) Stuck(now env.Instant) bool {
	return r.runningLeader() && (r.halt.damage != nil || r.stuck.waited(now) >= health.StuckAfter)
}

// watchProgress must be called in each turn, after the proposals.
func (r *Replica) watchProgress(now env.Instant) {
	w := &r.stuck
	waiting := r.raft.Role() == raft.Leader && r.raft.LastIndex() > r.applied
	if waiting != w.waiting || r.applied != w.applied {
		w.waiting, w.applied, w.since = waiting, r.applied, now
	}
	if w.waited(now) < health.TestLinksAfter || r.raft.Commit() > r.applied {
		return
	}
	r.health.TestLinks()
	// A transfer cannot work, because no follower gets the last entries.
	if r.health.LosesLargeMessages() && r.membership.othersHaveMajority() {
		w.yieldUntil = now.Add(yieldTimeouts * r.electionTimeout)
	}
}

// othersHaveMajority reports whether the other voters that respond could elect a leader without
// this replica, and are not known to do worse.
func (ms *Membership) othersHaveMajority() bool {
	config, able := ms.raft.Configuration(), 0
	for _, m := range config.Members {
		if id := raft.ReplicaID(m.ID); m.Voter && id != ms.id && ms.isActive(id) && !ms.muchSlower(m) {
			able++
		}
	}
	return able > len(ms.raft.Voters())/2
}
