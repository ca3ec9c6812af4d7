package replica

import "github.com/holdfastdb/holdfast/kv/env"

// maxReplayRounds ends a replay that the load keeps from getting any shorter.
const maxReplayRounds = 10

// replay follows a replica that starts with entries to apply. New entries arrive meanwhile, so
// it works in rounds, each of which applies what was committed when it began. Other entries do not
// count, because a group without a majority must not keep the whole node from leading.
type replay struct {
	// rounds is the number of rounds that may still follow, including the current one.
	rounds int
	target uint64
	began  env.Instant
}

// beginReplay is called when the replica starts.
func (r *Replica) beginReplay(now env.Instant) {
	// The first entry of a new group is only its initial configuration.
	if commit := r.raft.Commit(); commit > max(r.applied, 1) {
		r.replay = replay{rounds: maxReplayRounds, target: commit, began: now}
	}
}

// Replaying reports whether the replica has not caught up with its log since it started (HEALTH-4).
// It must be called regularly until it returns false.
func (r *Replica) Replaying(now env.Instant) bool {
	p := &r.replay
	switch {
	case p.rounds == 0 || r.applied < p.target:
	case now.Sub(p.began) < r.electionTimeout:
		p.rounds = 0
	default:
		*p = replay{rounds: p.rounds - 1, target: r.raft.Commit(), began: now}
	}
	return p.rounds > 0 && !r.stopped
}
