package machine

import (
	"fmt"
	"time"
)

// Status is the outcome of a command. With any but StatusOK no key was changed.
type Status uint8

const (
	// StatusOK: the command was executed.
	StatusOK Status = iota
	// StatusConditionFailed: a condition did not hold.
	StatusConditionFailed
	// StatusSessionUnknown: the session does not exist, or no longer. Whether an earlier copy of
	// the command was executed is unknown.
	StatusSessionUnknown
	// StatusSeqTooOld: the client has already acknowledged this number.
	StatusSeqTooOld
	// StatusWindowFull: too many numbers of the session are unacknowledged. The same number may be
	// retried after Acked has advanced.
	StatusWindowFull
	// StatusInvalid: the command does not decode or exceeds Limits.
	StatusInvalid
	// StatusRestoring: the group is being restored, and executes nothing else.
	StatusRestoring
	// StatusRestored: this restore has ended before. Nothing was changed.
	StatusRestored
	// StatusNotEmpty: the group has keys, so no restore can begin.
	StatusNotEmpty
	// StatusOtherRestore: the group was or is restored under another id, or not at all.
	StatusOtherRestore
	// StatusBlocked: a promise of a transaction is in the way. Nothing was done, and the number is
	// unused: the command may be repeated when that is finished.
	StatusBlocked
	// StatusAborted: the transaction was not executed, and its number never will be.
	StatusAborted
	// StatusSuperseded: the command is of an earlier attempt. Nothing was done.
	StatusSuperseded
)

// String formats the status.
func (s Status) String() string {
	switch s {
	case StatusOK:
		return "ok"
	case StatusConditionFailed:
		return "condition failed"
	case StatusSessionUnknown:
		return "session unknown or expired"
	case StatusSeqTooOld:
		return "request number already acknowledged"
	case StatusWindowFull:
		return "too many unacknowledged requests in the session"
	case StatusInvalid:
		return "invalid command"
	case StatusRestoring:
		return "being restored"
	case StatusRestored:
		return "restored before"
	case StatusNotEmpty:
		return "not empty"
	case StatusOtherRestore:
		return "another restore"
	case StatusBlocked:
		return "blocked by a transaction"
	case StatusAborted:
		return "aborted"
	case StatusSuperseded:
		return "superseded"
	}
	return fmt.Sprintf("status %d", uint8(s))
}

// OpResult is the result of one Op, or of a read.
type OpResult struct {
	// Found: for kvop.Get and kvop.Expire, whether there is a value; for kvop.Delete, whether there
	// was one; with CondFailed, whether the key has one. kvop.Put does not set it.
	Found bool
	// Applied: the operation was executed.
	Applied bool
	// CondFailed: this operation's condition did not hold; Found, Version and Value are the actual
	// ones, for kvop.Increment those that it would have changed.
	CondFailed bool
	// Version is the version of the write (MACH-3): of kvop.Put and kvop.Delete itself, or of the
	// value that was read; 0 if not found.
	Version uint64
	// Value is the value that was read, or the sum of kvop.Increment. It may share memory with the
	// entries given to Apply.
	Value []byte
	// TTL, for kvop.Get with Expiry, is how long the key has left: 0 if it does not expire.
	TTL time.Duration
}

// Result is the result of one log entry.
type Result struct {
	// Index and Term identify the entry. A caller must compare both: another leader's command may
	// have the same index.
	Index uint64
	Term  uint64
	// ResultIndex is the index at which the command was first executed: Index, unless Duplicate.
	ResultIndex uint64
	Status      Status
	// Duplicate: this is the saved result of the first execution.
	Duplicate bool
	// Session is the id of the session that CmdOpenSession opened.
	Session uint64
	// Ops has the result of each Op, in order, if the command was executed or a condition failed.
	Ops []OpResult
	// Changes is nil if the entry changed what its operations say. Otherwise it has what did
	// change.
	Changes *[]Change
}
