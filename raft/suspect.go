package raft

import "time"

// When a process ends, its kernel refuses new connections to its address. A shell that sees this
// has strong evidence that the leader is gone, but no proof: the address may belong to a proxy,
// and the report may be late. So a follower first gives the leader the time to send the heartbeat
// that is due. Any message of the leader ends the suspicion. Otherwise the follower no longer
// refuses its vote to others, and soon campaigns.
//
// Thus a living leader is deposed only if a majority suspects it while it is late with a heartbeat.
// A suspicion of fewer replicas costs a pre-vote, which the others refuse.
//
// The voters campaign one after the other, in an order that all know (before). So votes are not
// split, which would cost more than all the rest. If one fails, the next one is a heartbeat
// interval later.
//
// With leases, the leader may be serving reads that rely on this replica (mayBackLease). Then it
// honours the lease until it expires, and campaigns only after that.

// SuspectLeader tells a follower that the process of its leader has probably ended. Reports may be
// false, late and repeated. A quiescent follower wakes, as by WakeSilent with the same heard, and
// asks the leader for a heartbeat.
func (r *Raft) SuspectLeader(now, heard time.Duration) {
	r.advance(now)
	if r.role == Leader || r.leader == 0 || r.election.suspected {
		return
	}
	asked := r.quiescence.active
	r.WakeSilent(now, heard)
	r.election.suspected = true
	wait := r.cfg.heartbeatTimeout()
	if r.cfg.LeaseReads {
		wait = r.cfg.ElectionTimeout
	}
	// The others may have heard the leader a little later.
	wait += r.cfg.HeartbeatInterval / 4
	if asked {
		wait = max(wait, r.now-r.election.lastContact+r.cfg.heartbeatTimeout())
	}
	for i := range r.peers {
		if p := &r.peers[i]; p.voter && p.id != r.leader && r.before(p.id, r.id) {
			wait += r.cfg.HeartbeatInterval
		}
	}
	r.election.deadline = min(r.election.deadline, r.election.lastContact+wait)
}

// before reports whether replica a is to campaign before b: by priority, and then in an order that
// differs between groups, so that the groups of one leader get several new ones.
func (r *Raft) before(a, b ReplicaID) bool {
	if x, y := r.priority(a), r.priority(b); x != y {
		return x > y
	}
	return mix(uint64(r.cfg.Group)^uint64(a)) < mix(uint64(r.cfg.Group)^uint64(b))
}

// heartbeatTimeout is how long a leader may be silent until it is late with a heartbeat. It is
// below ElectionTimeout.
func (c *Config) heartbeatTimeout() time.Duration { return c.HeartbeatInterval * 5 / 4 }

// leaderGone reports whether the leader is suspected, and late with a heartbeat.
func (r *Raft) leaderGone() bool {
	return r.election.suspected && r.now-r.election.lastContact >= r.cfg.heartbeatTimeout()
}
