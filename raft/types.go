package raft

import (
	"fmt"
	"math"
	"time"
)

// GroupID identifies a Raft group. 0 is reserved.
type GroupID uint64

// ReplicaID identifies one replica of a group permanently: a replica that was removed or lost its
// disk returns under a new id. 0 means none. The low 32 bits are its node, the high 32 bits its
// generation: 0 for the replicas a group starts with, otherwise a number that no earlier replica of
// the group had (confchange.Config.Generation).
type ReplicaID uint64

// MakeReplicaID returns the id of a replica on a node, which must be 1 to 1<<32-1.
func MakeReplicaID(node uint64, generation uint32) ReplicaID {
	if node == 0 || node > math.MaxUint32 {
		panic(fmt.Sprintf("raft: node %d cannot hold a replica: its number must be 1 to %d", node, uint32(math.MaxUint32)))
	}
	return ReplicaID(uint64(generation)<<32 | node)
}

// Node is the replica's node.
func (id ReplicaID) Node() uint64 { return uint64(id) & math.MaxUint32 }

// Generation is the replica's generation.
func (id ReplicaID) Generation() uint32 { return uint32(id >> 32) }

// EntryKind is the type of an entry's payload.
type EntryKind uint8

const (
	// EntryNormal has a command of the state machine.
	EntryNormal EntryKind = iota
	// EntryNoOp has no payload; a new leader appends one (dissertation §6.4 step 1).
	EntryNoOp
	// EntryConfig has a whole configuration (confchange.Config.Append). It takes effect when it is
	// appended (§6).
	EntryConfig
)

// Entry is an entry of the replicated log.
type Entry struct {
	Index uint64
	Term  uint64
	Kind  EntryKind
	Data  []byte
}

// entryOverhead is the size of an entry beyond its payload, in bytes; it bounds empty entries too.
const entryOverhead = 32

// Size is the entry's size for the limits in Config.
func (e *Entry) Size() int { return len(e.Data) + entryOverhead }

// HardState is what must survive a restart besides the log (Figure 2, "persistent state"). Commit
// is only a hint that saves work after a restart: it is written along with other changes, never for
// its own sake.
type HardState struct {
	Term   uint64
	Vote   ReplicaID
	Commit uint64
}

// TermRun says that the entries from First up to the next run have this term. So the terms of the
// whole log are a short list.
type TermRun struct {
	First uint64
	Term  uint64
}

// Mark is the start of a log: the state machine durably covers everything up to Index. The zero
// Mark belongs to a log that starts at 1.
type Mark struct {
	Index, Term uint64
	// Config is the encoded configuration in effect at Index (confchange.Config.Append).
	Config []byte
}

// ConfigEntry is a configuration and the index of its entry.
type ConfigEntry struct {
	Index uint64
	Data  []byte
}

// Restored is the durable state that a replica starts from.
type Restored struct {
	HardState HardState
	// SnapIndex and SnapTerm identify the last compacted entry, and are 0 for a log that starts at
	// 1. SnapConfig is the configuration at SnapIndex (Mark.Config), empty if SnapIndex is 0: then
	// Config.Voters holds.
	SnapIndex, SnapTerm uint64
	SnapConfig          []byte
	// Configs are the EntryConfig entries in (SnapIndex, LastIndex], ascending.
	Configs []ConfigEntry
	// Runs covers (SnapIndex, LastIndex], ascending in index and term.
	Runs []TermRun
	// LastIndex is the last durable entry's index, SnapIndex if there is none.
	LastIndex uint64
	// Tail has the newest entries (contiguous, ending at LastIndex). It may be empty: entries are
	// fetched when needed.
	Tail []Entry
	// Applied is the index up to which the state machine is durable, between SnapIndex and
	// LastIndex.
	Applied uint64
}

// TermAt returns the term of the entry at an index, 0 if it is not in the log.
func (s *Restored) TermAt(index uint64) uint64 {
	if index == s.SnapIndex {
		return s.SnapTerm
	}
	term := uint64(0)
	if index > s.SnapIndex && index <= s.LastIndex {
		for _, run := range s.Runs {
			if run.First > index {
				break
			}
			term = run.Term
		}
	}
	return term
}

// Role is the role of a replica (§5.1).
type Role uint8

const (
	Follower Role = iota
	// PreCandidate asks whether an election could be won, without raising its term (dissertation
	// §9.6).
	PreCandidate
	Candidate
	Leader
)

// String names the role.
func (r Role) String() string {
	return [...]string{"follower", "pre-candidate", "candidate", "leader"}[r]
}

// MessageType is the type of a message between replicas.
type MessageType uint8

const (
	MsgPreVote MessageType = iota + 1
	MsgPreVoteResp
	MsgVote
	MsgVoteResp
	MsgAppend
	MsgAppendResp
	MsgHeartbeat
	MsgHeartbeatResp
	// MsgTimeoutNow tells the target of a leadership transfer to campaign at once (dissertation
	// §3.10).
	MsgTimeoutNow
	// MsgReadIndex requests a read index from the leader of its Term; Round identifies the request.
	MsgReadIndex
	// MsgReadIndexResp has the read index in LogIndex, and the request's Round. With Reject the
	// read must be requested again.
	MsgReadIndexResp
	// MsgRemoved tells a replica that the sender's committed configuration excludes it permanently;
	// LogIndex is the index of that configuration.
	MsgRemoved

	firstMessage, lastMessage = MsgPreVote, MsgRemoved
)

// Message is a message between replicas of a group. Fields that a type does not use are zero.
type Message struct {
	Type  MessageType
	Group GroupID
	From  ReplicaID
	To    ReplicaID
	// Term is the sender's term; in MsgPreVote the term it would campaign in, which a granting
	// MsgPreVoteResp echoes.
	Term uint64

	// LogIndex and LogTerm identify an entry:
	//   - in votes the candidate's last one (§5.4.1);
	//   - in MsgAppend the one before Entries (prevLogIndex, prevLogTerm);
	//   - in MsgHeartbeat with Quiesce the leader's last one;
	//   - in MsgHeartbeatResp the last one known to equal the leader's, durable or not;
	//   - in a successful MsgAppendResp the last one known to be durable and to equal the leader's,
	//     with LogTerm only if it comes from a snapshot, which may be from a later leader;
	//   - in a rejecting MsgAppendResp the prevLogIndex.
	LogIndex uint64
	LogTerm  uint64
	Entries  []Entry
	// Commit is the sender's commit index, as far as the receiver may use it.
	Commit uint64

	// Reject rejects a vote, an append or a read.
	Reject bool
	// Transfer, in MsgVote: the leader of the previous term asked for this election, so voters
	// ignore that it is active (dissertation §4.2.3).
	Transfer bool
	// Quiesce, in MsgHeartbeat: the leader is quiescent. The receiver quiesces too, or responds.
	Quiesce bool
	// Join, in MsgAppend and MsgHeartbeat to a learner, is the number of the store that the learner
	// was added for (confchange.Member.Store). Only there may a message create a replica.
	Join uint64
	// HintIndex and HintTerm are where a rejected leader should look next: the follower's last
	// entry whose term is not above the rejected one's (§5.3, last paragraphs).
	HintIndex uint64
	HintTerm  uint64

	// Round numbers the leader's rounds of contact within its term. Heartbeats and appends have the
	// newest one, responses echo it: an echo proves that the sender followed this leader after the
	// round began (dissertation §6.4). A MsgHeartbeatResp of round 0 notifies a leader that may be
	// quiescent. In pre-votes Round numbers the candidate's attempts.
	Round uint64
}

// Persist is what the shell must make durable, in order of Seq: first Mark, then Entries, which
// replace all entries from Entries[0].Index on.
type Persist struct {
	// Seq numbers the writes of one Raft value from 1. Persisted(Seq) reports this one and all
	// earlier ones as durable.
	Seq   uint64
	State HardState
	// Mark, if its Index is not 0, moves the start of the log to just after Mark.Index. Later
	// entries stay iff the log has the entry at the index with Mark.Term; otherwise the log is
	// empty then.
	Mark    Mark
	Entries []Entry
}

// ReadGrant allows a read from any state that has applied at least Index.
type ReadGrant struct {
	ID    uint64
	Index uint64
}

// Fetch requests entries that are not in memory, from Lo up to at most Hi (inclusive), about
// MaxBytes. The answer is Fetched.
type Fetch struct {
	Peer     ReplicaID
	Lo, Hi   uint64
	MaxBytes int
}

// Output is everything to do since the last call of Raft.Output. Its slices are the caller's until
// the next call; entries and configurations stay valid and unchanged after that.
type Output struct {
	// Messages may be sent at once: what they state is durable already.
	Messages []Message
	// Persist is only set if HasPersist.
	Persist    Persist
	HasPersist bool
	// Reads are granted. DroppedReads had no effect: this replica does not lead, or no longer does.
	Reads        []ReadGrant
	DroppedReads []uint64
	Fetches      []Fetch
	// Snapshots are the followers that need compacted entries: the shell sends each the state
	// machine's state and reports SnapshotEnded. Cancelled ones need no snapshot any more, and
	// nothing is reported for them. They come before Snapshots, which may have the same follower
	// again.
	Snapshots, Cancelled []ReplicaID
	// ConfigChanged: Configuration has changed since the last Output.
	ConfigChanged bool
}

// Config is fixed for the lifetime of a Raft value.
type Config struct {
	Group GroupID
	ID    ReplicaID
	// Voters is the initial configuration, identical on all replicas that the group starts with;
	// empty on a replica that is added later.
	Voters []ReplicaID
	// Seed seeds the random election timeouts.
	Seed uint64

	// HeartbeatInterval is the time between a leader's heartbeats.
	HeartbeatInterval time.Duration
	// ElectionTimeout is the minimum time without a leader before a replica campaigns; each timeout
	// is drawn from [1.2,1.6) times this (§5.2). It must be at least twice HeartbeatInterval.
	// Elections get more time while disks or links are slow (RAFT-22).
	ElectionTimeout time.Duration
	// OnViolation is called with a message that contradicts a committed entry or the leader of a
	// term; the message is then dropped. No correct member sends one: it is from a process that
	// uses the member's id, or lost its state. If nil, the core panics, so that tests find bugs of
	// the core itself.
	OnViolation func(what string)
	// Observer is notified of each step of the replica. It is nil except in tests.
	Observer Observer

	// PreVote and CheckQuorum should be on (dissertation §9.6, §6.2). Tests of the paper's claims
	// need both settings.
	PreVote     bool
	CheckQuorum bool
	// QuiesceAfter is how long a group must be idle before its leader quiesces it: at most a day, 0
	// for never. A follower only quiesces if its own is not 0. The shell must then call Wake as
	// documented there.
	QuiesceAfter time.Duration

	// HostConfirmsReads: the shell confirms the rounds that reads wait for (ReadRound,
	// ConfirmRound), or lets AnnounceRound do so, instead of heartbeats for each batch. With
	// LeaseReads it has no effect.
	HostConfirmsReads bool
	// LeaseReads lets a leader serve reads without a round for a while after a quorum responded
	// (dissertation §6.4.1). It needs CheckQuorum and must be the same on all replicas of a group.
	// Reads are linearizable only if the rate of each replica's clock is within 1±MaxClockDrift/1e6
	// of true time.
	LeaseReads bool
	// MaxClockDrift is in parts per million, 0 to 500,000.
	MaxClockDrift int

	// MaxAppendBytes bounds the entries of one append (at least one is sent).
	MaxAppendBytes int
	// MaxInflightAppends and MaxInflightBytes bound the appends in flight to one follower.
	MaxInflightAppends int
	MaxInflightBytes   int
	// MaxUncommittedBytes bounds the leader's uncommitted entries; beyond it Propose returns
	// ErrOverloaded.
	MaxUncommittedBytes int
	// MaxCacheBytes bounds the durable entries kept in memory.
	MaxCacheBytes int
	// SpareCacheBytes is the size to which the cache shrinks when its entries are no longer needed:
	// they are applied, and have reached all followers that respond. 0 means MaxCacheBytes.
	SpareCacheBytes int
	// MaxPendingReads bounds the reads that wait for a grant; more are dropped.
	MaxPendingReads int
}
