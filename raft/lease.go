package raft

import (
	"math/bits"
	"time"
)

// Lease reads (dissertation §6.4.1). A leader that knows that a quorum heard the round which it
// began at time s, by its own clock, serves reads at its commit index without a round until
//
//	s + ElectionTimeout * (1-d)/(1+d), with d = MaxClockDrift/1e6.
//
// Until then no other leader can commit anything. A replica that hears from a leader at true time t
// takes no part in an election until its own clock has advanced by ElectionTimeout. That clock runs
// at most 1+d times as fast as true time, so this lasts until t + ElectionTimeout/(1+d) at least.
// The leader's clock runs at least 1-d times as fast, so the lease ends, in true time, at most
// ElectionTimeout/(1+d) after s, and s <= t. Any quorum that could elect another leader shares a
// voter with the quorum that heard the round: of the same configuration, or of an adjacent one,
// since only this leader can add configurations, one at a time (§6, CONF-5). The quorum is taken
// from the configuration in effect when the read is granted, joint ones in both halves; learners
// and removed replicas do not count (mutant LEASE-06).
//
// That voter keeps to this:
//   - It answers no vote and no pre-vote meanwhile, of any candidate and term, also if it has since
//     learned a higher term and so forgot the leader (leaderActive, mutant LEASE-05).
//   - It does not campaign: each election timeout is at least ElectionTimeout after the last
//     contact with a leader, and campaign checks that again, with or without pre-vote.
//   - After a restart it behaves as if it had just heard from a leader. That includes a new
//     replica: a heartbeat is answered before its term is durable.
//   - A quiescent follower counts its leader as alive, and as heard when it wakes (quiesce.go),
//     which only extends the time. The leader's lease ends when it quiesces, and no earlier round
//     brings it back.
//   - A vote that it granted before the round means a higher term: then it rejects the round. A
//     pre-vote binds nobody; the vote itself is requested later.
//   - The one exception is a vote request with Transfer, of a candidate that got MsgTimeoutNow from
//     the leader of the previous term. That leader had no lease when it sent it, nor later in its
//     term, however the transfer ends and whenever the message arrives (mutants LEASE-03,
//     LEASE-04). A candidate keeps Transfer for one candidacy, so it cannot reach the voters of a
//     later leader: in the term of the candidacy they have a leader, and reject it.
//   - It does all this also if its shell has told it that the leader's process has probably ended
//     (SuspectLeader): the leader may live, and serve reads.
//   - The rules are the same for learners, for replicas that were promoted or restored from a
//     snapshot, and for those unfit to lead. A replica that lost its disk returns under a new id.
//
// The leader's lease ends with its leadership. A new leader serves no reads before it committed an
// entry of its term (mutant LEASE-09).
//
// Requirements on the shell: LeaseReads, MaxClockDrift and ElectionTimeout are the same on all
// replicas of a group. The clock never stops, not even while the machine is suspended. `now` is
// read after the input was received: otherwise a leader that was paused in between could serve a
// read that arrived after its lease (mutant LEASE-08), and a follower would date its last contact
// too early.

// leaseRounds is how many rounds' start times a leader remembers: a quorum that takes more
// heartbeat intervals to respond gives no lease.
const leaseRounds = 32

// roundStarts remembers when the newest timed rounds began. A round started by a read counts as the
// timed one before it, which is never too late.
type roundStarts struct {
	starts [leaseRounds]roundStart
	count  int
}

type roundStart struct {
	round uint64
	at    time.Duration
}

func (s *roundStarts) add(round uint64, at time.Duration) {
	s.starts[s.count%leaseRounds] = roundStart{round: round, at: at}
	s.count++
}

// find returns the newest remembered round up to this one.
func (s *roundStarts) find(round uint64) (roundStart, bool) {
	for i := s.count - 1; i >= max(0, s.count-leaseRounds); i-- {
		if start := s.starts[i%leaseRounds]; start.round <= round {
			return start, true
		}
	}
	return roundStart{}, false
}

// leaseLength is how long a lease lasts from the start of the round that a quorum echoed.
func (c *Config) leaseLength() time.Duration {
	const million = 1_000_000
	hi, lo := bits.Mul64(uint64(c.ElectionTimeout), uint64(million-c.MaxClockDrift))
	length, _ := bits.Div64(hi, lo, uint64(million+c.MaxClockDrift))
	return time.Duration(length)
}

// holdsLease reports whether this leader can be sure that there is no other.
func (r *Raft) holdsLease() bool { return r.now < r.LeaseEnd() }

// LeaseEnd returns until when, by its own clock, this leader serves reads without a round, if
// nothing else happens. It is 0 for a replica without a lease.
func (r *Raft) LeaseEnd() time.Duration {
	if !r.cfg.LeaseReads || r.role != Leader || r.leading.sentTimeoutNow {
		return 0
	}
	start, ok := r.leading.starts.find(r.config.CommittedIndex(r.roundOf))
	if !ok {
		return 0
	}
	return start.at + r.cfg.leaseLength()
}

// mayBackLease reports whether a leader's lease may still rely on this replica to take no part in
// an election.
func (r *Raft) mayBackLease() bool {
	return r.cfg.LeaseReads && r.now-r.election.lastContact < r.cfg.ElectionTimeout
}
