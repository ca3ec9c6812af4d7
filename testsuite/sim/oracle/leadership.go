package oracle

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// Leadership is the oracle for how long a replica leads: nobody else is elected before a leader's
// lease ends, and no voter supports another candidate before (dissertation §6.4.1); with
// check-quorum a leader without a majority steps down (§6.2).
const Leadership = "leadership"

// leases is what messages say about the leases of a group, in the simulation's time.
type leases struct {
	// term is the newest with a leader that began rounds, rounds when each began.
	term   uint64
	rounds []round
	// echoes are the voters' newest echoes of a round, and backings their guarantees: a voter
	// supports no other candidate until some time, even if it restarts.
	echoes, backings map[raft.ReplicaID]backing
	// invited are the candidacies that a leader asked for. All are kept, because the vote request
	// of an earlier one may still be on its way.
	invited map[candidacy]bool
}

type candidacy struct {
	replica raft.ReplicaID
	term    uint64
}

type round struct {
	number uint64
	began  env.Instant
}

type backing struct {
	term  uint64
	until env.Instant
}

// maxRounds is how many rounds are remembered. A leader's lease never relies on so old ones.
const maxRounds = 1 << 10

func newLeases() leases {
	return leases{echoes: map[raft.ReplicaID]backing{}, backings: map[raft.ReplicaID]backing{}, invited: map[candidacy]bool{}}
}

// began records the start of a round of the newest leader.
func (l *leases) began(term, number uint64, now env.Instant) {
	if term > l.term {
		l.term, l.rounds = term, l.rounds[:0]
	}
	if term < l.term || len(l.rounds) > 0 && l.rounds[len(l.rounds)-1].number >= number {
		return
	}
	if len(l.rounds) == 2*maxRounds {
		l.rounds = append(l.rounds[:0], l.rounds[maxRounds:]...)
	}
	l.rounds = append(l.rounds, round{number, now})
}

// start is when a round began.
func (l *leases) start(term, number uint64) (env.Instant, bool) {
	i, ok := slices.BinarySearchFunc(l.rounds, number, func(r round, n uint64) int { return cmp.Compare(r.number, n) })
	if !ok || term != l.term {
		return 0, false
	}
	return l.rounds[i].began, true
}

// backs records and checks what a message means for leases.
func (o *groupWatch) backs(r Replica, msg *raft.Message) {
	if !o.leases {
		return
	}
	s, l, now := &o.cluster.Plan().Settings, &o.lease, o.cluster.World.Now()
	// The guarantee lasts an election timeout by the voter's clock, which may be too fast.
	least := s.ElectionTimeout * 1_000_000 / time.Duration(1_000_000+s.MaxClockDrift)
	switch {
	case msg.Type == raft.MsgVote && msg.Transfer:
		l.invited[candidacy{msg.From, msg.Term}] = true
	case msg.Type == raft.MsgHeartbeat || msg.Type == raft.MsgAppend:
		l.began(msg.Term, msg.Round, now)
	case (msg.Type == raft.MsgHeartbeatResp || msg.Type == raft.MsgAppendResp) && msg.Round > 0:
		if began, ok := l.start(msg.Term, msg.Round); ok {
			l.echoes[msg.From] = backing{msg.Term, max(l.echoes[msg.From].until, began.Add(least))}
		}
		if msg.Type == raft.MsgHeartbeatResp { // which is sent at once
			l.backings[msg.From] = backing{msg.Term, now.Add(least - time.Microsecond)}
		}
	case (msg.Type == raft.MsgVoteResp || msg.Type == raft.MsgPreVoteResp) && !msg.Reject:
		b := l.backings[msg.From]
		if msg.Term > b.term && now < b.until && !l.invited[candidacy{msg.To, msg.Term}] {
			o.Check(verdict.Violationf(Leadership, "vote-within-lease",
				"replica %d supports replica %d in term %d, %v before the end of its support for the lease of the leader of term %d",
				msg.From, msg.To, msg.Term, time.Duration(b.until-now), b.term).On(o.id, r.Node))
		}
	}
}

// observeBacking checks a leader's lease after its turn: a majority echoed a round that began late
// enough, whatever the clocks do within their bound.
func (o *groupWatch) observeBacking(w *watched, core *raft.Raft) {
	end := core.LeaseEnd()
	if !o.leases || end == w.leaseEnd {
		return
	}
	w.leaseEnd = end
	left := end - time.Duration(w.member.Process.Host().Now())
	if left <= 0 || core.Term() != o.lease.term {
		return
	}
	left = left * 1_000_000 / time.Duration(1_000_000-o.cluster.Plan().Settings.MaxClockDrift)
	until := o.cluster.World.Now().Add(left - time.Microsecond)
	backed := func(id uint64) bool {
		echo := o.lease.echoes[raft.ReplicaID(id)]
		return id == uint64(core.ID()) || echo.term == core.Term() && echo.until >= until
	}
	c := core.Configuration()
	for _, half := range []func(*confchange.Member) bool{
		func(m *confchange.Member) bool { return m.Voter }, func(m *confchange.Member) bool { return m.Outgoing },
	} {
		voters, backers := 0, 0
		for i := range c.Members {
			if m := &c.Members[i]; half(m) {
				voters++
				if backed(m.ID) {
					backers++
				}
			}
		}
		if voters > 0 && 2*backers <= voters {
			o.Check(verdict.Violationf(Leadership, "lease-without-majority",
				"replica %d has a lease in term %d that lasts up to %v, but only %d of %d voters support it for so long",
				core.ID(), core.Term(), left, backers, voters).On(o.id, uint64(core.ID())))
		}
	}
}

// observeLeases is called when a replica was elected: no leader of an older term may hold a lease
// any more, by its own clock. A process that is paused or slow may read that clock later.
func (o *groupWatch) observeLeases(elected *watched, term uint64) {
	o.newestTerm = max(o.newestTerm, term)
	if !o.leases {
		return
	}
	for _, w := range o.nodes {
		if w == nil || w == elected || o.cluster.Alive(w.member.Number) != w.member || w.replica.Stopped() {
			continue
		}
		if core := w.replica.Raft(); core.Term() < term {
			o.checkLease(w, core, time.Duration(w.member.Process.Host().Now()), term)
		}
	}
}

// observeLease checks a leader after its turn: it gets no lease once there was another leader.
func (o *groupWatch) observeLease(w *watched, core *raft.Raft) {
	if o.leases && core.Term() < o.newestTerm {
		o.checkLease(w, core, time.Duration(w.member.Process.Host().Now()), o.newestTerm)
	}
}

func (o *groupWatch) checkLease(w *watched, core *raft.Raft, now time.Duration, elected uint64) {
	if end := core.LeaseEnd(); now < end {
		o.Check(verdict.Violationf(Leadership, "elected-within-lease", "the leader of term %d was elected %v before the lease of replica %d, leader of term %d, ends",
			elected, end-now, core.ID(), core.Term()).On(o.id, uint64(core.ID())))
	}
}

// quorumTimeouts is the number of election timeouts within which a leader must notice that it lacks
// a majority, and step down.
const quorumTimeouts = 3

// slowLinkTimeouts is the most that slow links add to quorumTimeouts. The oracle waits twice for
// the sum, and a leader allows up to ten more election timeouts for its links (RAFT-22).
const slowLinkTimeouts = 5

// isolation records since when a leader has lacked a majority, by its own clock, and how many
// inputs its process had deferred by then. A process that does not run cannot step down.
type isolation struct {
	lonely bool
	since  time.Duration
	held   uint64
	// next is when to look again, in the simulation's time.
	next env.Instant
}

// observeQuorum checks a leader with check-quorum after its turn.
func (o *groupWatch) observeQuorum(w *watched, core *raft.Raft) {
	s := &o.cluster.Plan().Settings
	if s.NoCheckQuorum || o.cluster.World.Now() < w.alone.next {
		return
	}
	// On slow links, the first responses to a leader take that much longer. The bound keeps a leader
	// from excusing itself with a wrong estimate.
	limit := quorumTimeouts*s.ElectionTimeout + min(2*core.RoundTrip(), slowLinkTimeouts*s.ElectionTimeout)
	if core.Quiescent() || heardFrom(core.Status(), limit) {
		w.alone = isolation{next: o.cluster.World.Now().Add(s.ElectionTimeout)}
		return
	}
	now, held := time.Duration(w.member.Process.Host().Now()), w.member.Process.Stats().HeldInputs
	if !w.alone.lonely || w.alone.held != held {
		w.alone = isolation{lonely: true, since: now, held: held}
		return
	}
	if now > w.alone.since+limit {
		o.Check(verdict.Violationf(Leadership, "without-quorum", "replica %d has led term %d for %v without a response from a majority",
			core.ID(), core.Term(), now-w.alone.since+limit).On(o.id, uint64(core.ID())))
	}
}

// heardFrom reports whether a majority of the voters has responded to a leader within a time, in
// both halves of a joint configuration.
func heardFrom(s raft.Status, within time.Duration) bool {
	var voters, heard [2]int
	for i := range s.Configuration.Members {
		m := &s.Configuration.Members[i]
		at := slices.IndexFunc(s.Peers, func(p raft.PeerStatus) bool { return uint64(p.ID) == m.ID })
		recently := at < 0 || s.Peers[at].SinceHeard < within // the leader is not among its peers
		for half, votes := range [...]bool{m.Voter, m.Outgoing} {
			if votes {
				voters[half]++
			}
			if votes && recently {
				heard[half]++
			}
		}
	}
	return (voters[0] == 0 || 2*heard[0] > voters[0]) && (voters[1] == 0 || 2*heard[1] > voters[1])
}
