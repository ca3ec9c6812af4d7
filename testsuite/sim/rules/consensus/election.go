package consensus

import (
	"time"

	"github.com/holdfastdb/holdfast/raft"
)

// checkVote checks the handling of a request for a vote or pre-vote whose term is not outdated.
func (r *replica) checkVote(in *input) {
	responseType := raft.MsgVoteResp
	if in.Type == raft.MsgPreVote {
		responseType = raft.MsgPreVoteResp
		if after := r.state(); after != in.before {
			r.broken("pre-vote-changes-state", "went from %+v to %+v because of a pre-vote", in.before, after)
		}
	}
	response := in.response(responseType)
	if response == nil && !in.voted {
		r.checkIgnored(in)
		return
	}
	if silence := r.now() - r.heard; !in.Transfer && r.mustIgnoreCandidates(in, silence) {
		r.broken("vote-despite-leader", "takes part in the election of replica %d for term %d, %v after it heard from a leader or started",
			in.From, in.Term, silence)
	}
	if in.Type == raft.MsgVote {
		r.checkNewTerm(in)
	}
	b := &in.before
	free := in.Term > b.Term || b.Vote == in.From || b.Vote == 0 && b.Leader == 0
	lastTerm := r.log.LastTerm()
	upToDate := in.LogTerm > lastTerm || in.LogTerm == lastTerm && in.LogIndex >= r.log.Last
	if granted := in.voted || !response.Reject; granted != (free && upToDate) {
		rule, verb := "vote-refused", "refuses"
		if granted {
			rule, verb = "vote-granted", "grants"
		}
		r.broken(rule, "%s its vote for term %d to replica %d, whose log ends at entry %d of term %d; its own log ends at entry %d of term %d, "+
			"and its state was %+v", verb, in.Term, in.From, in.LogIndex, in.LogTerm, r.log.Last, lastTerm, *b)
	}
}

// mustIgnoreCandidates reports whether a leader is certainly active for the replica (dissertation
// §4.2.3), or may rely on it for a read lease (RAFT-21). Without read leases, a follower that
// suspects its leader only waits for the next heartbeat.
func (r *replica) mustIgnoreCandidates(in *input, silence time.Duration) bool {
	if r.cfg.LeaseReads && silence < r.cfg.ElectionTimeout {
		return true
	}
	return r.cfg.CheckQuorum && (in.before.Role == raft.Leader || in.before.Leader != 0 && silence < r.cfg.HeartbeatInterval)
}

// checkIgnored checks that a replica had a reason to ignore a candidate.
func (r *replica) checkIgnored(in *input) {
	silence := r.now() - max(r.heard, r.lastWoke())
	if in.Transfer || !r.cfg.CheckQuorum || in.before.Role != raft.Leader && silence >= r.cfg.ElectionTimeout {
		r.broken("vote-ignored", "ignores the request of replica %d for term %d (transfer: %t), %v after it heard from a leader",
			in.From, in.Term, in.Transfer, silence)
	}
	if after := r.state(); after != in.before {
		r.broken("vote-despite-leader", "ignores the request of replica %d, but went from %+v to %+v", in.From, in.before, after)
	}
}

// checkCandidacy checks the cause of a new candidacy.
func (r *replica) checkCandidacy(term uint64) {
	switch in := r.input; {
	case r.core == nil:
	case in != nil && in.Type == raft.MsgTimeoutNow:
		r.invited = term
		r.election.invited = true
		if in.Term != term-1 || in.From != in.before.Leader || !r.core.Configuration().IsVoter(uint64(r.cfg.ID)) {
			r.broken("timeout-now-obeyed", "campaigns for term %d at the request of replica %d from term %d; its leader was %d, "+
				"and its configuration is %v", term, in.From, in.Term, in.before.Leader, r.core.Configuration())
		}
		r.checkFitToLead()
	case in != nil && in.Type == raft.MsgPreVoteResp:
		// The campaign began with the pre-vote.
	case r.cfg.PreVote && !r.soleVoter():
		r.broken("pre-vote-skipped", "enters term %d as a candidate without a pre-vote", term)
	default:
		r.checkCampaign()
	}
}

// checkCampaign checks a campaign that the election timer begins.
func (r *replica) checkCampaign() {
	r.election.invited = false
	if silence := r.now() - r.heard; r.cfg.LeaseReads && silence < r.cfg.ElectionTimeout {
		r.broken("campaign-within-lease", "campaigns %v after it heard from a leader or started", silence)
	}
	r.checkFitToLead()
}

// checkFitToLead checks that the disk of a replica that campaigns does not hang.
func (r *replica) checkFitToLead() {
	if len(r.disk.writes) == 0 || r.core == nil || r.soleVoter() {
		return
	}
	if age := r.now() - max(r.disk.writes[0].latest, r.lastWoke()); age > hangTimeouts*r.cfg.ElectionTimeout {
		r.broken("campaign-with-hanging-disk", "campaigns although a write of its log has been pending for %v", age)
	}
}

// soleVoter reports whether the replica needs no other vote.
func (r *replica) soleVoter() bool {
	voters := r.core.Voters()
	return len(voters) == 1 && voters[0] == r.cfg.ID
}

// checkVoteRequest checks that a candidate describes itself truthfully.
func (r *replica) checkVoteRequest(m *raft.Message) {
	if invited := r.invited == m.Term; m.Transfer != invited {
		r.broken("transfer-flag", "requests votes for term %d with Transfer set to %t, but the last candidacy that a leader asked for was in term %d",
			m.Term, m.Transfer, r.invited)
	}
	if m.LogIndex != r.log.Last || m.LogTerm != r.log.LastTerm() {
		r.broken("vote-request-log", "requests votes with entry %d of term %d, but its log ends at entry %d of term %d",
			m.LogIndex, m.LogTerm, r.log.Last, r.log.LastTerm())
	}
}

// checkTimer checks that a replica that is not quiescent will act in time without any input: a
// leader sends heartbeats, and another voter campaigns.
func (r *replica) checkTimer() {
	limit := r.cfg.ElectionTimeout * 8 / 5
	switch {
	case r.lead != nil:
		limit = r.cfg.HeartbeatInterval
	case r.core.Leader() == 0:
		limit = r.election.extend(limit, r.cfg.ElectionTimeout, r.core.Role(), r.disk.logLatency)
	}
	if r.quiescent || r.core.Deadline() <= r.now()+limit {
		return
	}
	config := r.core.Configuration()
	if config.IsVoter(uint64(r.cfg.ID)) && len(config.Members) > 1 && !r.core.Status().Removed {
		r.broken("timer", "is a %v with no deadline in the next %v, after %d failed campaigns and with log writes of %v",
			r.core.Role(), limit, r.election.failures, r.disk.logLatency)
	}
}
