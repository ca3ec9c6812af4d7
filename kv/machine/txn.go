package machine

import "github.com/holdfastdb/holdfast/raft"

// TxnID identifies a transaction by its coordinator partition, and by the session and sequence
// number of its request in that partition. A retry has the same ID.
type TxnID struct {
	Coordinator  raft.GroupID
	Session, Seq uint64
}

// Attempt identifies one round of prepare requests for a transaction. Later attempts compare
// greater.
type Attempt struct {
	// Term is the term of the coordinator partition's leader. Count increases within that term,
	// across all of the leader's transactions.
	Term, Count uint64
}

// Before reports whether a is an earlier attempt than b.
func (a Attempt) Before(b Attempt) bool {
	return a.Term < b.Term || a.Term == b.Term && a.Count < b.Count
}

// PreparedRef identifies a prepared transaction by its participant partition and the log index of
// its CmdPrepare.
type PreparedRef struct {
	Group raft.GroupID
	Index uint64
	// Decision is the log index, in the coordinator partition, of the commit decision that lists
	// the prepared transaction. PendingTxns sets it, and CmdForget is the only command that reads
	// it.
	Decision uint64
}

// TxnPart holds the arguments that the commands of two-phase commit have in addition to Session,
// Seq, Acked and Ops. It is a part of a Command, not a partition's part of a transaction.
type TxnPart struct {
	// Coordinator is the coordinator partition, for CmdPrepare and CmdAbortPrepared.
	Coordinator raft.GroupID
	Attempt     Attempt
	// Index is the log index of the prepared transaction, for CmdCommitPrepared. CmdAbortPrepared
	// may leave it 0, and identify the transaction by its ID and Attempt instead.
	Index uint64
	// Refs are the prepared transactions that CmdCommit commits, the one that CmdQueryDecision asks
	// about, or those that CmdForget removes.
	Refs []PreparedRef
	// Status, for CmdCommit, is StatusOK or the reason why the transaction is aborted.
	Status Status
	// Results, for CmdCommit, are the results of the operations in the participants.
	Results []OpResult
}

// TxnState counts the unfinished transactions of a partition.
type TxnState struct {
	// Prepared counts the transactions that are prepared here, and Decisions the commit decisions
	// that some participant has not yet acknowledged.
	Prepared, Decisions int
	// Ended changes whenever a prepared transaction may have released its locks.
	Ended uint64
}

// Any reports whether any transaction is unfinished.
func (s TxnState) Any() bool { return s.Prepared > 0 || s.Decisions > 0 }

// PreparedTxn describes a prepared transaction that is neither committed nor aborted.
type PreparedTxn struct {
	Index   uint64
	ID      TxnID
	Attempt Attempt
}
