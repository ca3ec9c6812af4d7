package raft

import "time"

// Config.ElectionTimeout suits healthy machines, and a follower always uses it to detect a silent
// leader: heartbeats arrive at a steady pace, however slow disks and links are. Read leases rely on
// it too, and on nothing in this file.
//
// Elections and transfers, however, wait for round trips and for successive writes. Their timeouts
// grow on evidence that those are slow (RAFT-22). Silence is no such evidence, so with pre-vote a
// replica that was cut off campaigns as promptly as ever when the network heals.

const (
	// maxBackoff is how often the timeout of an election may double.
	maxBackoff = 4
	// writesPerElection is the number of successive log writes that an election can take. The
	// candidate and its voters each write once, and may first wait for a write in progress.
	writesPerElection = 4
	// maxAllowance bounds, in election timeouts, the time that is added for a slow disk, and the
	// time that is added for a slow network.
	maxAllowance = 10
	// transferGrace is how many more election timeouts the target of a transfer waits for its votes.
	// It has had no pre-vote from which to learn the round trip. If it fails, the others campaign.
	transferGrace = 5
)

// SetWriteLatency tells the core how long a write of the log currently takes. Elections and
// leadership transfers then allow for slow disks from their first attempt, instead of backing off
// until they succeed. It may move the Deadline.
func (r *Raft) SetWriteLatency(latency time.Duration) {
	r.writeLatency = latency
	if latency > r.slowestWrite || len(r.log.writes) == 0 {
		r.slowestWrite = latency
	}
}

// ResponseTimeout returns how long a leader allows for a leadership transfer, or for a learner to
// acknowledge an entry. It is the ElectionTimeout unless the disk or the network is slow.
func (r *Raft) ResponseTimeout() time.Duration {
	return r.cfg.ElectionTimeout + r.diskAllowance() + r.networkAllowance()
}

// RoundTrip returns about how long a quorum takes to respond to this leader's heartbeats. It is 0
// on other replicas.
func (r *Raft) RoundTrip() time.Duration {
	if r.role != Leader {
		return 0
	}
	return r.leading.roundTrip
}

func (r *Raft) diskAllowance() time.Duration { return r.allowance(writesPerElection * r.writeLatency) }

// networkAllowance covers the two round trips of a transfer, and a third as a margin.
func (r *Raft) networkAllowance() time.Duration { return r.allowance(3 * r.RoundTrip()) }

// allowance returns the time to add to a timeout for steps that need the given time.
func (r *Raft) allowance(need time.Duration) time.Duration {
	if need <= r.cfg.ElectionTimeout {
		return 0
	}
	return min(need, maxAllowance*r.cfg.ElectionTimeout)
}

// measureRoundTrip estimates the round trip from the age of the newest round that a quorum has
// echoed. Even without any delay, that round can be a heartbeat interval old.
func (r *Raft) measureRoundTrip() {
	if start, ok := r.leading.starts.find(r.config.CommittedIndex(r.roundOf)); ok {
		r.leading.roundTrip = max(r.now-start.at-r.cfg.HeartbeatInterval, 0)
	}
}

// awaitFirstResponses schedules the first quorum check of a leader that has just been elected or
// woken, and so has no heartbeats in flight.
func (r *Raft) awaitFirstResponses() {
	r.leading.quorum = r.now + r.cfg.ElectionTimeout + r.networkAllowance()
}

// electionTimeout is the time from which the timeout of an election is drawn.
func (r *Raft) electionTimeout() time.Duration { return r.cfg.ElectionTimeout << r.election.backoff }

// electionDeadline is when a replica that does not lead campaigns.
func (r *Raft) electionDeadline() time.Duration {
	if r.electing() {
		return r.election.deadline + r.diskAllowance()
	}
	return r.election.deadline
}

// electing reports whether the election of the current term may still be in progress.
func (r *Raft) electing() bool { return r.election.undecided && r.role != PreCandidate }

// noteNewTerm backs off if the term that ends has found no leader.
func (r *Raft) noteNewTerm() {
	if r.election.undecided {
		r.backOff()
	}
	r.election.undecided = true
	r.election.termBegan = r.now
}

// noteLatePreVote backs off because a response took longer than its attempt. A link that heals
// delivers many old responses at once, so this happens only once in each attempt.
func (r *Raft) noteLatePreVote() {
	if r.election.backedOffIn != r.election.attempt {
		r.election.backedOffIn = r.election.attempt
		r.backOff()
	}
}

func (r *Raft) backOff() { r.election.backoff = min(r.election.backoff+1, maxBackoff) }

// noteLeader ends the backoff, because the term has a leader.
func (r *Raft) noteLeader() {
	r.election.undecided = false
	r.election.backoff = 0
}
