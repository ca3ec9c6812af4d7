package consensus

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
	"github.com/holdfastdb/holdfast/raft/progress"
)

// leadership is what the messages of one term say about a leader's followers.
type leadership struct {
	term      uint64
	followers []*follower
}

// follower is the record of one follower.
type follower struct {
	id raft.ReplicaID
	// acked is the highest index that it has acknowledged, and heard the time of its last response.
	acked uint64
	heard time.Duration
	// round is the round of the last heartbeat to it.
	round uint64
	stall stall
	// fetchable is set if, after the last turn, it lagged behind the start of the log and no
	// entries were being read for it.
	fetchable bool
}

// stall counts the heartbeat responses in which a follower has reported the same lag, since the
// leader last sent it an append.
type stall struct {
	reported, match uint64
	count           int
	// at is the time of the last counted response.
	at time.Duration
}

// maxStalls bounds stall.count. A leader notices a stall by comparing two timed rounds, and its
// first comparison may be with an earlier position.
const maxStalls = 3

func (l *leadership) follower(id raft.ReplicaID) *follower {
	for _, f := range l.followers {
		if f.id == id {
			return f
		}
	}
	l.followers = append(l.followers, &follower{id: id})
	return l.followers[len(l.followers)-1]
}

func (l *leadership) sentHeartbeat(m *raft.Message) {
	if l != nil {
		l.follower(m.To).round = m.Round
	}
}

// majority reports whether a condition holds for a majority of the voters, in both halves of a
// joint configuration.
func majority(c confchange.Config, holds func(raft.ReplicaID) bool) bool {
	var voters, holders [2]int
	for i := range c.Members {
		m := &c.Members[i]
		for half, votes := range [...]bool{m.Voter, m.Outgoing} {
			if !votes {
				continue
			}
			voters[half]++
			if holds(raft.ReplicaID(m.ID)) {
				holders[half]++
			}
		}
	}
	return 2*holders[0] > voters[0] && (voters[1] == 0 || 2*holders[1] > voters[1])
}

// endLeadership checks that a leader that steps down in its own term has a documented reason.
func (r *replica) endLeadership(term uint64) {
	l := r.lead
	r.lead = nil
	if l == nil || l.term != term || r.core == nil {
		return
	}
	now, config := r.now(), r.core.Configuration()
	removed := !config.IsVoter(uint64(r.cfg.ID)) && r.core.ConfigIndex() <= r.core.Commit()
	supported := majority(config, func(id raft.ReplicaID) bool {
		heard := l.follower(id).heard
		return id == r.cfg.ID || heard != 0 && now-heard < r.cfg.ElectionTimeout
	})
	if !removed && (supported || !r.cfg.CheckQuorum) && !r.disk.mayHang(now, r.cfg.ElectionTimeout) {
		r.broken("needless-step-down", "ends its leadership of term %d, although it has a quorum, its disk works, "+
			"and no committed configuration has removed its vote", term)
	}
}

// checkProposal checks that a leader appends no commands during a leadership transfer, so that the
// target can catch up.
func (r *replica) checkProposal(entries []raft.Entry) {
	if r.core != nil && entries[0].Kind == raft.EntryNormal && r.core.Transferring() != 0 {
		r.broken("proposal-during-transfer", "appends entry %d while it transfers its leadership to replica %d",
			entries[0].Index, r.core.Transferring())
	}
}

// checkTimeoutNow checks that the target of a transfer can win its election (dissertation §3.10).
func (r *replica) checkTimeoutNow(m *raft.Message) {
	if r.lead == nil || r.core == nil {
		return
	}
	member, _ := r.core.Configuration().Member(uint64(m.To))
	if acked := r.lead.follower(m.To).acked; !member.Voter || acked < r.log.Last {
		r.broken("timeout-now-early", "tells replica %d (voter: %t) to campaign, which has acknowledged %d of %d entries",
			m.To, member.Voter, acked, r.log.Last)
	}
}

// checkAppend checks that an append is a part of the leader's log, and not too large.
func (r *replica) checkAppend(m *raft.Message) {
	if r.lead != nil {
		r.lead.follower(m.To).stall.count = 0
	}
	inLog, size := r.log.Has(m.LogIndex, m.LogTerm), 0
	for i := range m.Entries {
		e := &m.Entries[i]
		inLog = inLog && e.Index == m.LogIndex+1+uint64(i) && r.log.Has(e.Index, e.Term)
		size += e.Size()
	}
	if !inLog {
		r.broken("append-not-from-log", "sends %d entries after entry %d of term %d, which differ from its log (%d, %d]",
			len(m.Entries), m.LogIndex, m.LogTerm, r.log.Base, r.log.Last)
	}
	if len(m.Entries) > 1 && size > r.cfg.MaxAppendBytes {
		r.broken("append-too-large", "sends %d entries with %d bytes, but the limit is %d", len(m.Entries), size, r.cfg.MaxAppendBytes)
	}
}

// checkProgress checks that a leader's match index follows the acknowledgements.
func (r *replica) checkProgress(in *input) {
	if r.lead == nil || !r.core.Configuration().Contains(uint64(in.From)) {
		return
	}
	f, match := r.lead.follower(in.From), r.core.PeerMatch(in.From)
	f.heard = r.now()
	if in.Type == raft.MsgHeartbeatResp {
		r.checkStall(f, in, match)
	} else if !in.Reject {
		f.acked = max(f.acked, in.LogIndex)
		// An acknowledgement with a term is about a snapshot, which may be from a later leader.
		if in.LogTerm == 0 && match < in.LogIndex {
			r.broken("match-index", "has match index %d for replica %d, which has acknowledged %d", match, f.id, in.LogIndex)
		}
	}
	if match > f.acked {
		r.broken("match-index", "has match index %d for replica %d, which has only acknowledged %d", match, f.id, f.acked)
	}
}

// checkStall checks that a leader probes a follower that makes no progress. A response counts if it
// echoes the newest round, and is an election timeout after the previous one, so that a timed round
// has begun in between.
func (r *replica) checkStall(f *follower, in *input, match uint64) {
	s, now := &f.stall, r.now()
	if s.reported != in.LogIndex || s.match != match {
		*s = stall{reported: in.LogIndex, match: match}
	}
	lags := min(in.LogIndex, match) < r.log.Last
	if !lags || in.Round != f.round || s.count > 0 && now-s.at < r.cfg.ElectionTimeout {
		return
	}
	if r.core.Deadline() == now+r.cfg.HeartbeatInterval {
		return // A newer round may have begun in this turn.
	}
	if s.count > 0 && !r.awaitsAppends(f.id, min(in.LogIndex, match)) {
		s.count = 0
	}
	s.count, s.at = s.count+1, now
	if s.count > maxStalls {
		r.broken("stalled-follower", "has sent no append to replica %d, which has reported index %d of %d for %d election timeouts",
			f.id, in.LogIndex, r.log.Last, s.count-1)
	}
}

// awaitsAppends reports whether the leader has sent a follower more than an index, in a pipeline of
// appends. In the other states the leader is waiting for something else.
func (r *replica) awaitsAppends(id raft.ReplicaID, index uint64) bool {
	return slices.ContainsFunc(r.core.Status().Peers, func(p raft.PeerStatus) bool {
		return p.ID == id && p.State == progress.Replicate && index+1 < p.Next
	})
}

// checkLeader checks a leader after its turn.
func (r *replica) checkLeader() {
	r.checkCommit()
	r.checkCompactedFollowers()
	if !r.quiescent {
		return
	}
	for _, p := range r.core.Status().Peers {
		if p.SinceHeard != 0 {
			r.broken("silence-while-quiescent", "is quiescent, but reports that replica %d has been silent for %v", p.ID, p.SinceHeard)
		}
	}
}

// checkCommit checks that a leader has committed every entry of its term that a quorum holds.
func (r *replica) checkCommit() {
	next := r.core.Commit() + 1
	if term, _ := r.log.TermAt(next); term != r.lead.term {
		return
	}
	holds := func(id raft.ReplicaID) bool {
		return r.core.PeerMatch(id) >= next || id == r.cfg.ID && r.core.Durable() >= next
	}
	if config := r.core.Configuration(); majority(config, holds) {
		r.broken("commit-lags", "has not committed entry %d of its term, although a quorum of %v holds it", next, config)
	}
}

// checkCompactedFollowers checks that a follower that needs compacted entries gets a snapshot: the
// leader does not begin to read those entries for it (RAFT-15).
func (r *replica) checkCompactedFollowers() {
	first, lagging := r.core.FirstIndex(), false
	for _, f := range r.lead.followers {
		lagging = lagging || f.acked+1 < first
	}
	if !lagging {
		for _, f := range r.lead.followers {
			f.fetchable = false
		}
		return
	}
	for _, p := range r.core.Status().Peers {
		f := r.lead.follower(p.ID)
		if p.Next < first && p.Fetching && f.fetchable {
			r.broken("snapshot-withheld", "reads entry %d for replica %d instead of sending a snapshot, although its log starts at %d",
				p.Next, p.ID, first)
		}
		f.fetchable = p.Next < first && !p.Fetching
	}
}
