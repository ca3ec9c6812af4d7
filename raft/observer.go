package raft

import (
	"github.com/holdfastdb/holdfast/raft/confchange"
	"github.com/holdfastdb/holdfast/raft/quorum"
)

// Observer is notified of each step of a replica as it is taken. Tests use it to check the
// core against its specification (docs/internals/verification.md); production has none.
type Observer interface {
	// Observe must neither change the replica, nor modify or keep what the event refers to.
	Observe(Event)
}

// EventKind is the type of an Event. Observers must ignore kinds that they do not know.
type EventKind uint8

const (
	// EventStart: New has created the replica from Config and Restored.
	EventStart EventKind = iota + 1
	// EventFollow: the replica has become a follower, possibly in a newer term.
	EventFollow
	// EventCampaign: the replica has become a candidate.
	EventCampaign
	// EventVote: the replica grants its vote to Peer.
	EventVote
	// EventLead: the replica becomes leader with the votes of Quorum.
	EventLead
	// EventPropose: the leader has appended Entries of its own.
	EventPropose
	// EventAppend: the follower has appended Entries, which replace all from their first index on.
	EventAppend
	// EventRestore: the replica has taken a snapshot that ends at Index, with LogTerm.
	EventRestore
	// EventCommit: the leader has committed up to Index, which it believes Quorum to have.
	EventCommit
	// EventSend: the replica has queued Message. For a MsgReadIndexResp, Quorum and Lease are as
	// in EventGrant.
	EventSend
	// EventRead: the shell has requested a grant for the read ReadID.
	EventRead
	// EventGrant: the leader grants Index to its own reads ReadIDs, which Quorum has confirmed,
	// unless it holds a Lease.
	EventGrant
	// EventOutput: the replica is in State, and returns Grants, the dropped reads ReadIDs and, if
	// Seq is not 0, a write.
	EventOutput
	// EventMatch: the follower has accepted an append, and counts its entries up to Index as equal
	// to the leader's.
	EventMatch
	// EventLearn: the leader has sent the commit index Index, and the follower has committed up to
	// State.Commit.
	EventLearn
)

// Event is a step of a replica. Fields that its kind does not mention are zero.
type Event struct {
	Kind EventKind
	// Term is the term of the replica after the step.
	Term uint64

	Config   *Config
	Restored *Restored
	Message  *Message
	Entries  []Entry
	Peer     ReplicaID
	// Quorum has the voters that the replica counts, which may include itself.
	Quorum         []ReplicaID
	Index, LogTerm uint64

	ReadID  uint64
	ReadIDs []uint64
	Lease   bool
	Grants  []ReadGrant
	Seq     uint64
	State   ObservedState
}

// ObservedState is the part of a replica's state that its events determine.
type ObservedState struct {
	Role                        Role
	Vote                        ReplicaID
	LastIndex, LastTerm, Commit uint64
	// Members are the members of the configuration in effect.
	Members []confchange.Member
}

// observe reports an event. It copies the event, so frequent ones check for an observer first.
func (r *Raft) observe(e Event) {
	if r.cfg.Observer != nil {
		e.Term = r.term
		r.cfg.Observer.Observe(e)
	}
}

func (r *Raft) observeStart(restored *Restored) {
	if r.cfg.Observer != nil {
		onHeap := *restored
		r.observe(Event{Kind: EventStart, Config: &r.cfg, Restored: &onHeap})
	}
}

func (r *Raft) observeLead() {
	if r.cfg.Observer != nil {
		granted := r.votersWith(func(id uint64) bool { return r.voteOf(id) == quorum.Granted })
		r.observe(Event{Kind: EventLead, Quorum: granted})
	}
}

func (r *Raft) observeEntries(kind EventKind, entries []Entry) {
	if r.cfg.Observer != nil {
		r.observe(Event{Kind: kind, Entries: entries})
	}
}

func (r *Raft) observeMatch() {
	if r.cfg.Observer != nil {
		r.observe(Event{Kind: EventMatch, Index: r.following.matched})
	}
}

func (r *Raft) observeLearn(leaderCommit uint64) {
	if r.cfg.Observer != nil {
		r.observe(Event{Kind: EventLearn, Index: leaderCommit, State: ObservedState{Commit: r.commit}})
	}
}

func (r *Raft) observeCommit() {
	if r.cfg.Observer != nil {
		holders := r.votersWith(func(id uint64) bool { return r.matchOf(id) >= r.commit })
		r.observe(Event{Kind: EventCommit, Index: r.commit, Quorum: holders})
	}
}

// observeSend reports the message that was queued last. It requires an observer, as does
// observeOutput: their callers are so frequent that they save the call.
func (r *Raft) observeSend() {
	e := Event{Kind: EventSend, Term: r.term, Message: &r.messages[len(r.messages)-1]}
	if e.Message.Type == MsgReadIndexResp {
		e.Quorum, e.Lease = r.readQuorum(), r.holdsLease()
		if to := e.Message.To; r.quorumWithOnly(to) {
			e.Quorum = r.votersWith(func(id uint64) bool { return ReplicaID(id) == r.id || ReplicaID(id) == to })
		}
	}
	r.cfg.Observer.Observe(e)
}

func (r *Raft) observeRead(id uint64) {
	if r.cfg.Observer != nil {
		r.observe(Event{Kind: EventRead, ReadID: id})
	}
}

func (r *Raft) observeGrant() {
	if r.cfg.Observer != nil && len(r.reads.confirming) > 0 {
		r.observe(Event{Kind: EventGrant, Index: r.reads.index, ReadIDs: r.reads.confirming, Quorum: r.readQuorum(), Lease: r.holdsLease()})
	}
}

func (r *Raft) observeOutput(out *Output) {
	r.cfg.Observer.Observe(Event{
		Kind: EventOutput, Term: r.term, Grants: out.Reads, ReadIDs: out.DroppedReads, Seq: out.Persist.Seq,
		State: ObservedState{
			Role: r.role, Vote: r.vote, LastIndex: r.log.last, LastTerm: r.log.lastTerm(), Commit: r.commit,
			Members: r.latest().config.Members,
		},
	})
}

// readQuorum returns the voters that have confirmed the current batch of reads.
func (r *Raft) readQuorum() []ReplicaID {
	return r.votersWith(func(id uint64) bool { return r.confirmedBy(id) >= r.reads.round })
}

// votersWith returns the voters that satisfy a condition, in ascending order.
func (r *Raft) votersWith(counts func(id uint64) bool) []ReplicaID {
	voters := make([]ReplicaID, 0, len(r.config.Voters()))
	for _, id := range r.config.Voters() {
		if counts(id) {
			voters = append(voters, ReplicaID(id))
		}
	}
	return voters
}
