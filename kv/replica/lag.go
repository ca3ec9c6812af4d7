package replica

import (
	"math"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// LagUnknown is the lag of a replica that has not been up to date since it started.
const LagUnknown time.Duration = math.MaxInt64

// freshness measures how recently a follower had applied everything that its leader had committed.
// It samples one message from the leader at a time. Once that message's commit index is applied,
// the replica's state is at least as fresh as the arrival of the message.
type freshness struct {
	// maxCommit is the highest commit index received from any leader.
	maxCommit uint64
	// sampled is the commit index of the sampled message, or 0 if there is none. term and sampledAt
	// are the message's term and arrival time.
	sampled   uint64
	term      uint64
	sampledAt env.Instant
	// upToDate is the arrival time of the last sample that was applied. It is valid if known is
	// set.
	upToDate env.Instant
	known    bool
}

// observe handles a message from the current leader. It ignores a message that has no commit index,
// or that a newer message has overtaken.
func (f *freshness) observe(now env.Instant, m *raft.Message) {
	if m.Commit < f.maxCommit {
		return
	}
	f.maxCommit = m.Commit
	if f.sampled == 0 {
		f.sampled, f.term, f.sampledAt = m.Commit, m.Term, now
	}
}

// update completes the sample if its commit index is applied.
func (f *freshness) update(rf *raft.Raft, applied uint64) {
	if f.sampled == 0 || applied < f.sampled {
		return
	}
	// A leader whose commit index is of an earlier term may not know all commits of its predecessor
	// (§5.4.2).
	if term, ok := rf.TermAt(f.sampled); ok && term == f.term {
		f.upToDate, f.known = f.sampledAt, true
	}
	f.sampled = 0
}

// Lag returns how long ago the replica was last known to be up to date: the time since the arrival
// of a leader's message whose commit index has been applied. It is 0 on a leader, and LagUnknown if
// there was no such message.
func (r *Replica) Lag(now env.Instant) time.Duration {
	switch {
	case r.raft.Role() == raft.Leader:
		return 0
	case !r.freshness.known:
		return LagUnknown
	default:
		return now.Sub(r.freshness.upToDate)
	}
}
