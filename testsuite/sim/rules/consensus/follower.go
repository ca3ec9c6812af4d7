package consensus

import "github.com/holdfastdb/holdfast/raft"

// rejections maps each request to the response that reports a newer term to its sender.
var rejections = map[raft.MessageType]raft.MessageType{
	raft.MsgPreVote: raft.MsgPreVoteResp, raft.MsgVote: raft.MsgVoteResp, raft.MsgAppend: raft.MsgAppendResp,
	raft.MsgHeartbeat: raft.MsgHeartbeatResp, raft.MsgReadIndex: raft.MsgReadIndexResp,
}

// checkOldTerm checks that a message of an older term has no effect, except that the sender of a
// request learns the current term (§5.1).
func (r *replica) checkOldTerm(in *input) {
	if after := r.state(); after != in.before {
		r.broken("old-term", "went from %+v to %+v because of a %v of term %d", in.before, after, names[in.Type], in.Term)
		return
	}
	if t, request := rejections[in.Type]; request {
		if response := in.response(t); response == nil || response.Term != in.before.Term {
			r.broken("old-term-unanswered", "does not report term %d to replica %d, which sent a %v of term %d",
				in.before.Term, in.From, names[in.Type], in.Term)
		}
	}
	if in.peers == nil {
		return
	}
	for i, is := range r.core.Status().Peers {
		was := in.peers[i]
		if is.State != was.State || is.Match != was.Match || is.Next != was.Next || is.SinceHeard < was.SinceHeard {
			r.broken("old-term", "leads term %d, and a %v of term %d changed its record of a follower from %+v to %+v",
				in.before.Term, names[in.Type], in.Term, was, is)
		}
	}
}

// checkNewTerm checks that a replica has adopted the term of a message (§5.1).
func (r *replica) checkNewTerm(in *input) {
	if in.Term > in.before.Term && (r.core.Term() != in.Term || r.core.Role() != raft.Follower) {
		r.broken("new-term-ignored", "is a %v of term %d after a %v of term %d", r.core.Role(), r.core.Term(), names[in.Type], in.Term)
	}
}

// checkFollower checks the handling of an append or heartbeat of the current leader (Figure 2).
func (r *replica) checkFollower(in *input) {
	r.checkNewTerm(in)
	if r.core.Role() != raft.Follower || r.core.Leader() != in.From {
		r.broken("leader-ignored", "is in state %+v after a %v of replica %d", r.state(), names[in.Type], in.From)
	}
	if in.Type == raft.MsgHeartbeat {
		response := in.response(raft.MsgHeartbeatResp)
		if answered := response != nil && response.Round == in.Round; !answered && !(in.Quiesce && r.core.Quiescent()) {
			r.broken("heartbeat-unanswered", "does not echo round %d of replica %d", in.Round, in.From)
		}
		return
	}
	response := in.response(raft.MsgAppendResp)
	switch refused := response != nil && response.Reject; {
	case !in.hasPrevious: // The specification checks that such an append has no effect.
	case refused:
		r.broken("append-refused", "refuses an append after entry %d of term %d, although its log has that entry", in.LogIndex, in.LogTerm)
	default:
		r.checkAccepted(in)
	}
}

// checkAccepted checks that a follower has the entries and the commit index of an append.
func (r *replica) checkAccepted(in *input) {
	last, term := in.LogIndex, in.LogTerm
	if n := len(in.Entries); n > 0 {
		last, term = in.Entries[n-1].Index, in.Entries[n-1].Term
	}
	switch commit := min(in.Commit, last); {
	case r.core.Commit() >= last:
	case r.log.Has(last, term):
		if r.core.Commit() < commit {
			r.broken("follower-commit-lags", "has commit index %d after an append that allows %d", r.core.Commit(), commit)
		}
	case in.LogIndex >= r.core.Commit():
		// An append that overlaps committed entries may be from a deposed leader, and contradict a
		// snapshot of its successor. It is then ignored.
		r.broken("append-lost", "accepted an append up to entry %d of term %d, but its log does not have that entry", last, term)
	}
}
