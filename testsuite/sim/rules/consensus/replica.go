package consensus

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	kvreplica "github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
)

// replica is the checker's record of one run of one replica. Its times are by the node's clock.
type replica struct {
	env   *rules.Env
	clock env.Clock
	cfg   raft.Config
	// shell and core are nil until the node has finished starting the replica.
	shell *kvreplica.Replica
	core  *raft.Raft

	log  rules.Log
	disk disk
	// heard is when the replica last heard from a leader, or started.
	heard time.Duration
	// quiescent is the state after the last turn, and woke the last time at which a quiescence may
	// have ended.
	quiescent bool
	woke      time.Duration
	// lastMessage is when the last message arrived. The core's own time is no earlier.
	lastMessage time.Duration
	// invited is the term of the last candidacy that MsgTimeoutNow began.
	invited  uint64
	election election
	// lead is nil unless the replica leads.
	lead  *leadership
	reads reads

	// input is the message that the core is handling, or nil.
	input *input
	// turned is set if the replica took part in the node's current turn.
	turned bool
}

// input is a message to a replica, with the replica's state before it, and what it caused.
type input struct {
	to *replica
	raft.Message
	before state
	// peers are the followers of a leader. They are only recorded for messages of an older term.
	peers []raft.PeerStatus
	// member is set if the sender was in the configuration, and hasPrevious if the log had the
	// entry that precedes the entries of an append.
	member, hasPrevious bool
	// responses are the messages to the sender, and voted is set if the sender got the vote.
	responses []raft.Message
	voted     bool
}

// state is what a message may change in a core.
type state struct {
	Role               raft.Role
	Term, Last, Commit uint64
	Vote, Leader       raft.ReplicaID
}

// names are the types of messages, for reports.
var names = map[raft.MessageType]string{
	raft.MsgPreVote: "MsgPreVote", raft.MsgVote: "MsgVote", raft.MsgVoteResp: "MsgVoteResp",
	raft.MsgAppend: "MsgAppend", raft.MsgAppendResp: "MsgAppendResp", raft.MsgHeartbeat: "MsgHeartbeat",
	raft.MsgHeartbeatResp: "MsgHeartbeatResp", raft.MsgTimeoutNow: "MsgTimeoutNow", raft.MsgReadIndex: "MsgReadIndex",
	raft.MsgReadIndexResp: "MsgReadIndexResp",
}

func newReplica(e *rules.Env, clock env.Clock, cfg *raft.Config, s *raft.Restored) *replica {
	r := &replica{env: e, clock: clock, cfg: *cfg, log: rules.NewLog(s), disk: disk{log: rules.NewLog(s), state: s.HardState}}
	r.election.term = s.HardState.Term
	r.heard = r.now()
	r.lastMessage = r.heard
	return r
}

func (r *replica) now() time.Duration { return time.Duration(r.clock.Now()) }

func (r *replica) broken(rule, format string, args ...any) {
	r.env.Broken(rule, r.cfg.Group, int(r.cfg.ID.Node()), "replica %d %s", r.cfg.ID, fmt.Sprintf(format, args...))
}

func (r *replica) state() state {
	c := r.core
	return state{Role: c.Role(), Term: c.Term(), Last: c.LastIndex(), Commit: c.Commit(), Vote: c.Vote(), Leader: c.Leader()}
}

// lastWoke returns the last time at which a quiescence may have ended. That restarts the timeouts.
func (r *replica) lastWoke() time.Duration {
	if r.quiescent {
		return r.now()
	}
	return r.woke
}

// observe handles a step of the core.
func (r *replica) observe(e *raft.Event) {
	switch e.Kind {
	case raft.EventFollow:
		r.election.enter(e.Term)
		r.endLeadership(e.Term)
	case raft.EventCampaign:
		r.checkCandidacy(e.Term)
	case raft.EventVote:
		if r.input != nil {
			r.input.voted = true
		}
	case raft.EventLead:
		r.election.noteLeader()
		r.lead = &leadership{term: e.Term}
	case raft.EventPropose:
		r.checkProposal(e.Entries)
		r.log.Append(e.Entries)
	case raft.EventAppend:
		r.log.Append(e.Entries)
	case raft.EventRestore:
		r.restored(e.Index, e.LogTerm)
	case raft.EventSend:
		r.sent(e.Message)
	case raft.EventRead:
		r.reads.newest, r.reads.newestAt = e.ReadID, r.now()
	case raft.EventGrant:
		r.checkLeaseRead(e)
	case raft.EventOutput:
		r.turned = true
		r.output(e)
	default:
	}
}

// sent checks a message when the core queues it.
func (r *replica) sent(m *raft.Message) {
	if in := r.input; in != nil && m.To == in.From {
		in.responses = append(in.responses, *m)
	}
	r.checkDurable(m)
	switch m.Type {
	case raft.MsgPreVote:
		r.election.preVote = m.Round
		r.checkCampaign()
	case raft.MsgVote:
		r.checkVoteRequest(m)
	case raft.MsgAppend:
		r.checkAppend(m)
	case raft.MsgHeartbeat:
		r.lead.sentHeartbeat(m)
	case raft.MsgTimeoutNow:
		r.checkTimeoutNow(m)
	case raft.MsgReadIndex:
		r.checkReadRequest(m)
	default:
	}
}

// begin records the state before the core handles a message.
func (r *replica) begin(in *input, m *raft.Message) {
	*in = input{to: r, Message: *m, before: r.state(), responses: in.responses[:0]}
	r.input = in
	if r.core.Quiescent() {
		r.woke = r.now()
	}
	in.member = r.core.Configuration().Contains(uint64(m.From))
	in.hasPrevious = m.Type == raft.MsgAppend && (m.LogIndex < r.core.FirstIndex()-1 || r.log.Has(m.LogIndex, m.LogTerm))
	if m.Term < in.before.Term && in.before.Role == raft.Leader && !r.core.Quiescent() {
		in.peers = r.core.Status().Peers
	}
}

// response returns the response of a type that the message caused at once, or nil.
func (in *input) response(t raft.MessageType) *raft.Message {
	for i := range in.responses {
		if in.responses[i].Type == t {
			return &in.responses[i]
		}
	}
	return nil
}

// received checks what a message has caused.
func (r *replica) received(in *input) {
	r.lastMessage = r.now()
	if in.Type == raft.MsgPreVoteResp && in.before.Role == raft.PreCandidate {
		r.election.notePreVoteResponse(&in.Message)
	}
	if r.core.Leader() != 0 {
		r.election.noteLeader()
	}
	switch {
	case in.Type == raft.MsgPreVoteResp || in.Type == raft.MsgRemoved || in.response(raft.MsgRemoved) != nil:
		// These do not compare terms.
	case in.Term < in.before.Term:
		r.checkOldTerm(in)
	case in.Type == raft.MsgVote || in.Type == raft.MsgPreVote:
		r.checkVote(in)
	case in.Type == raft.MsgAppend || in.Type == raft.MsgHeartbeat:
		r.heard = r.lastMessage
		r.checkFollower(in)
	case (in.Type == raft.MsgAppendResp || in.Type == raft.MsgHeartbeatResp) && in.member:
		r.checkNewTerm(in)
		r.checkProgress(in)
	}
}

// afterTurn checks the state after a turn in which the replica took part.
func (r *replica) afterTurn() {
	r.woke, r.quiescent = r.lastWoke(), r.core.Quiescent()
	r.disk.noteApplying(r.shell.Applying() > 0, r.now())
	r.checkDurableIndex()
	r.checkAppliedMark()
	r.checkTimer()
	if r.lead != nil {
		r.checkLeader()
	}
}
