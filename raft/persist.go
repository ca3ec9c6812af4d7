package raft

import "time"

// diskStallTimeouts times ElectionTimeout is how long a write may take before the disk counts as
// hanging.
const diskStallTimeouts = 10

// diskHangs reports whether a hanging disk makes this replica useless as a leader. Such a leader
// would only send heartbeats: it steps down so that another one can be elected. A follower would
// raise its term and never get to request votes: it does not campaign.
func (r *Raft) diskHangs() bool {
	if r.config.IsSole(uint64(r.id)) {
		return false
	}
	h := r.log.writes
	return r.unfit || len(h) > 0 && r.now-h[0].at > r.persistTimeout()
}

// persistTimeout returns how long a Persist may be outstanding. It can wait for a write in progress
// before its own begins. Two writes that each finish in time are no reason to end a leadership, but
// a replica that is so far behind does not seek one. The slowest write counts, because a quick job
// of the log may come between the two.
func (r *Raft) persistTimeout() time.Duration {
	limit := diskStallTimeouts * r.cfg.ElectionTimeout
	if r.role != Leader || r.writeLatency > limit {
		return limit
	}
	return max(limit, 2*r.slowestWrite)
}

// SetUnfit tells the core that its shell cannot do a leader's work though the disk is fine, for
// example because the state machine hangs. It then behaves as with a hanging disk.
func (r *Raft) SetUnfit(unfit bool) {
	r.unfit = unfit
	if r.quiescence.active && r.role == Leader && r.diskHangs() {
		// The next Tick, now due, ends the leadership.
		r.unquiesce()
	}
}

// pendingResponses are responses that must not be sent before the disk has what they state. They
// belong to the current term and are dropped with it: not sending is always safe.
type pendingResponses struct {
	// vote: the candidate that got this term's vote waits for the response.
	vote bool
	// ack is the leader that waits for an acknowledgement, or 0. acked is the newest index
	// acknowledged in this term, round the newest round among the appends.
	ack   ReplicaID
	acked uint64
	round uint64
}

// releaseDurable sends the responses whose state has become durable. It is the only place that
// does.
func (r *Raft) releaseDurable() {
	if r.durableState.Term != r.term {
		return
	}
	if r.role == Candidate && !r.election.votesRequested && r.durableState.Vote == r.id {
		r.requestVotes()
	}
	if r.pending.vote && r.durableState.Vote == r.vote {
		r.pending.vote = false
		r.send(Message{Type: MsgVoteResp, To: r.vote})
	}
	r.releaseAck()
}

// releaseAck acknowledges accepted entries that are durable, with one response for all appends. If
// the disk lags behind, it acknowledges what is durable so far and stays pending.
func (r *Raft) releaseAck() {
	index := min(r.following.matched, r.log.durable)
	if r.log.durable < r.log.snapIndex {
		// A snapshot has replaced the log, and its mark is not durable yet.
		return
	}
	if r.pending.ack == 0 || (index < r.following.matched && index <= r.pending.acked) {
		return
	}
	r.pending.acked = max(r.pending.acked, index)
	m := Message{Type: MsgAppendResp, To: r.pending.ack, LogIndex: index, Round: r.pending.round}
	if index == r.log.snapIndex {
		m.LogTerm = r.log.snapTerm
	}
	r.send(m)
	if index == r.following.matched {
		r.pending.ack = 0
	}
}

// mustPersist reports whether term, vote or log changed since the last write. The commit index
// alone is never a reason to write.
func (r *Raft) mustPersist() bool {
	return r.term != r.submittedState.Term || r.vote != r.submittedState.Vote || r.log.hasUnsubmitted()
}

func (r *Raft) submit() Persist {
	// The commit index must not exceed what is durable: if this write is torn, the log may still
	// end with other entries.
	state := HardState{Term: r.term, Vote: r.vote, Commit: min(r.commit, r.log.durable)}
	r.submittedState = state
	return r.log.submit(state, r.now)
}
