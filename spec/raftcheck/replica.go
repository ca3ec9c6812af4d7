package raftcheck

import (
	"slices"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// Replica translates the events of one replica into steps. It implements raft.Observer.
type Replica struct {
	group *Group
	id    raft.ReplicaID
	value replicaValue
	// started is set from the first start of the replica on.
	started bool
	// wasVoter is set once the replica has occurred in a set of voters.
	wasVoter bool
	disk     disk
	reads    reads
}

var _ raft.Observer = (*Replica)(nil)

// Observe implements raft.Observer.
func (r *Replica) Observe(e raft.Event) {
	g := r.group
	if g.rejection != nil {
		return
	}
	switch e.Kind {
	case raft.EventStart:
		r.start(e.Config, e.Restored)
	case raft.EventFollow:
		r.follow(interp.Value(e.Term))
	case raft.EventCampaign:
		r.take(stepBecomeCandidate, r.value)
	case raft.EventVote:
		r.take(stepGrantVote, r.value, g.valueOf(e.Peer))
	case raft.EventLead:
		r.lead(e.Quorum)
	case raft.EventPropose:
		for i := range e.Entries {
			r.take(stepLeaderAppend, r.value, g.withEntry(r.get(varLog), &e.Entries[i]))
		}
	case raft.EventAppend:
		r.appendEntries(e.Entries)
	case raft.EventMatch:
		r.match(e.Index)
	case raft.EventLearn:
		r.followCommit(e.State.Commit, e.Index)
	case raft.EventRestore:
		r.restore(g.endingAt(e.Index, e.LogTerm))
	case raft.EventCommit:
		r.commit(e.Index, e.Quorum)
	case raft.EventSend:
		r.send(&e)
	case raft.EventRead:
		r.beginCoreRead(e.ReadID)
	case raft.EventGrant:
		r.grantOwnReads(&e)
	case raft.EventOutput:
		r.compare(e.Term, &e.State)
		r.submit(e.Seq)
		r.endCoreReads(e.Grants, e.ReadIDs)
	}
}

// take takes a step on behalf of the replica.
func (r *Replica) take(s step, args ...interp.Value) {
	g := r.group
	if g.rejection != nil {
		return
	}
	if guard := g.machine.Take(g.program.steps[s], args...); guard != "" {
		r.rejectStep(s, guard, slices.Clone(args))
		return
	}
	g.taken[s]++
}

// get reads a var of the replica.
func (r *Replica) get(v variable) interp.Value { return r.group.get(v, r.value) }

// active reports whether the replica has started and nothing was rejected.
func (r *Replica) active() bool { return r.started && r.group.rejection == nil }

func (r *Replica) follow(term interp.Value) {
	switch {
	case term != r.get(varCurrentTerm):
		r.take(stepUpdateTerm, r.value, term)
	case r.get(varRole) != r.group.program.follower:
		r.take(stepStepDown, r.value)
	}
}

// lead takes the steps of an election that is won. A candidate that counts its own vote has
// requested, granted and sent it like any other.
func (r *Replica) lead(quorum []raft.ReplicaID) {
	if slices.Contains(quorum, r.id) {
		r.take(stepRequestVote, r.value)
		r.take(stepGrantVote, r.value, r.value)
		r.take(stepSendVote, r.value, r.value)
	}
	r.take(stepBecomeLeader, r.value, r.group.voterSet(quorum))
}

// commit advances the commit index of a leader. If it counts itself, it has acknowledged the
// entries like any follower.
func (r *Replica) commit(index uint64, quorum []raft.ReplicaID) {
	g := r.group
	log := g.upTo(r.get(varLog), index)
	if slices.Contains(quorum, r.id) {
		r.take(stepAcknowledge, r.value, log)
	}
	r.take(stepAdvanceCommitIndex, r.value, log, g.voterSet(quorum))
}

// ReportCommit reports that the node of the replica tells a client that the entry at an index has
// taken effect.
func (r *Replica) ReportCommit(index uint64) {
	if r.active() {
		r.take(stepReportCommit, r.value, r.group.upTo(r.get(varLog), index))
	}
}

// send takes the steps for what a message states. The messages of a leader need none: they are
// checked when a follower acts on them.
func (r *Replica) send(e *raft.Event) {
	g, m := r.group, e.Message
	if (m.Type == raft.MsgAppendResp || m.Type == raft.MsgHeartbeatResp) && m.Round > 0 {
		r.ConfirmLeader(m.Term)
	}
	if m.Reject {
		return
	}
	switch m.Type {
	case raft.MsgVote:
		r.take(stepRequestVote, r.value)
	case raft.MsgVoteResp:
		r.take(stepSendVote, r.value, g.valueOf(m.To))
	case raft.MsgAppendResp:
		r.take(stepAcknowledge, r.value, g.upTo(r.get(varLog), m.LogIndex))
	case raft.MsgReadIndex:
		r.ConfirmLeader(m.Term)
		r.reads.forward(m.Round)
	case raft.MsgReadIndexResp:
		r.grant(g.Replica(m.To).reads.forwardedUpTo(m.Round), m.LogIndex, e)
	default:
	}
}
