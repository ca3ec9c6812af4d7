package transfer

import (
	"fmt"

	"github.com/holdfastdb/holdfast/raft"
)

// Bounds of a message, in bytes.
const (
	// MaxData bounds Chunk.Data. A chunk exceeds Limits.ChunkBytes only if a single key-value pair
	// does.
	MaxData = 64 << 20
	// MaxKey bounds Chunk.After and Position.After.
	MaxKey = 64 << 10
	// MaxConfig bounds Mark.Config.
	MaxConfig = 64 << 10
)

// Identity identifies a snapshot: the state of a group after the entry with Index and Term was
// applied. Snapshots with equal identities have equal contents, whichever replica sends them.
type Identity struct {
	Index, Term, StateHash uint64
}

// String formats the identity for logs and errors.
func (id Identity) String() string {
	return fmt.Sprintf("index %d term %d hash %016x", id.Index, id.Term, id.StateHash)
}

// Position is a position in the stream of a snapshot. The zero Position is the start.
type Position struct {
	// Next is the number of the next chunk.
	Next uint64
	// After is the last key of the earlier chunks; empty at the start.
	After []byte
	// Sum is the running checksum of the earlier chunks. This package only carries it from the
	// receiver's stage to the sender's export.
	Sum uint64
}

func (p Position) clone() Position {
	p.After = append([]byte(nil), p.After...)
	return p
}

// Kind is the type of a Chunk.
type Kind uint8

const (
	// Probe asks for the receiver's position, and carries no data.
	Probe Kind = iota + 1
	// Data carries the key-value pairs that follow the key After.
	Data
	// End announces that no pairs follow the key After.
	End
)

// Chunk is a message from a sender.
type Chunk struct {
	Kind     Kind
	Group    raft.GroupID
	From, To raft.ReplicaID
	// Term is the term in which the sender is the leader.
	Term uint64
	// Join is the store for which a learner was added (see raft.Message.Join). The node checks it
	// before it creates a replica, and so before a Receiver exists.
	Join uint64
	// Mark is the log position of the snapshot. Every chunk includes the configuration, so that a
	// receiver that has restarted can resume with any chunk.
	Mark      raft.Mark
	StateHash uint64
	// Stream distinguishes the Senders of one leader.
	Stream uint64
	// Try numbers the sender's messages from 1.
	Try uint64

	// Number counts the chunks of a snapshot from 0. After is the last key of the previous chunk.
	// Both are zero in a probe.
	Number uint64
	After  []byte
	// Data holds at least one key-value pair. It is set only if Kind is Data.
	Data []byte
	// Pairs and Sum are the number of pairs and the checksum of the whole snapshot, which the
	// receiver verifies before it installs it. They are set only if Kind is End.
	Pairs, Sum uint64
}

// Identity returns the identity of the chunk's snapshot.
func (c *Chunk) Identity() Identity {
	return Identity{Index: c.Mark.Index, Term: c.Mark.Term, StateHash: c.StateHash}
}

// Status is the type of an Ack.
type Status uint8

const (
	// Accepting means that the receiver's stage is at Ack.At, and that it needs chunk Ack.Want
	// next.
	Accepting Status = iota + 1
	// Waiting means that the receiver cannot take the chunk yet, because it is opening its stage or
	// installing another snapshot.
	Waiting
	// Installing means that the receiver has the whole snapshot and is installing it.
	Installing
	// Done means that the receiver has the snapshot's state, or a newer state.
	Done
	// Rejected means that the receiver does not accept the snapshot from this sender, for
	// Ack.Reason.
	Rejected
)

// Reason is why a transfer was rejected.
type Reason uint8

const (
	// StaleTerm means that the receiver knows a newer leader.
	StaleTerm Reason = iota + 1
	// Older means that the receiver is receiving a newer snapshot from the same leader.
	Older
	// Conflict means that the receiver is receiving a different state or configuration for the same
	// index.
	Conflict
	// StageFailed means that the receiver could not stage a chunk.
	StageFailed
	// InstallFailed means that the staged snapshot failed verification.
	InstallFailed
)

// String formats the reason.
func (r Reason) String() string {
	switch r {
	case StaleTerm:
		return "it knows a newer leader"
	case Older:
		return "it is receiving a newer snapshot"
	case Conflict:
		return "it is receiving different contents for the same index"
	case StageFailed:
		return "it could not store a chunk; its log says why"
	case InstallFailed:
		return "the snapshot it received failed verification; its log says why"
	}
	return "it gave no reason"
}

// Ack is a receiver's response to a chunk.
type Ack struct {
	Group    raft.GroupID
	From, To raft.ReplicaID
	// Term, Identity and Stream are copied from the acknowledged chunk. Try is the highest
	// Chunk.Try that the receiver has seen in that stream.
	Term     uint64
	Identity Identity
	Stream   uint64
	Try      uint64

	Status Status
	// Reason is set if Status is Rejected.
	Reason Reason
	// At is the position of the stage, and Want is the first chunk that the receiver has neither
	// staged nor buffered. They are set only if Status is Accepting.
	At   Position
	Want uint64
}
