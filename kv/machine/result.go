package machine

import (
	"fmt"
	"time"
)

// Status is the outcome of a command. Unless it is StatusOK, no key was changed. The numbers are
// part of the format of saved results.
type Status uint8

const (
	// StatusOK means that the command was executed.
	StatusOK Status = iota
	// StatusConditionFailed means that a condition did not hold, or that an operation was
	// impossible, such as an increment of a value that is not an integer.
	StatusConditionFailed
	// StatusSessionUnknown means that the session never existed, or no longer does. Whether an
	// earlier copy of the command was executed is unknown.
	StatusSessionUnknown
	// StatusSeqTooOld means that the client has already acknowledged this sequence number.
	StatusSeqTooOld
	// StatusWindowFull means that the session's unacknowledged results are too many or too large.
	// The same sequence number may be retried once Acked has advanced.
	StatusWindowFull
	// StatusInvalid means that the command cannot be decoded, needs a higher feature level, has
	// invalid arguments, or exceeds a limit.
	StatusInvalid
	// StatusRestoring means that the command was not executed because the group is being restored.
	StatusRestoring
	// StatusRestored means that the command's restore has already ended.
	StatusRestored
	// StatusNotEmpty means that a restore cannot begin because the group has keys or unfinished
	// transactions.
	StatusNotEmpty
	// StatusOtherRestore means that the command does not belong to the group's current or last
	// restore, or that the group has never been restored.
	StatusOtherRestore
	// StatusBlocked means that a prepared transaction has locked one of the command's keys or, for
	// CmdPrepare, that there is no room for another prepared transaction. Nothing was done, and the
	// sequence number remains unused, so the command may be retried later.
	StatusBlocked
	// StatusAborted means that the transaction was not executed, and that its sequence number never
	// will be.
	StatusAborted
	// StatusSuperseded means that a CmdPrepare belongs to an earlier attempt than the one that is
	// prepared, or that a CmdCommit was not proposed in the term of its attempt. Nothing was done.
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
		return "the restore has already ended"
	case StatusNotEmpty:
		return "the partition is not empty"
	case StatusOtherRestore:
		return "not the current restore"
	case StatusBlocked:
		return "blocked by a transaction"
	case StatusAborted:
		return "aborted"
	case StatusSuperseded:
		return "superseded"
	}
	return fmt.Sprintf("status %d", uint8(s))
}

// OpResult is the result of one operation, or of a read.
type OpResult struct {
	// Found reports whether the key exists, for kvop.Get and kvop.Expire and with CondFailed. For
	// kvop.Delete it reports whether the key existed. kvop.Put does not set it.
	Found bool
	// Applied is set if the operation was executed, except for a kvop.Expire that did nothing.
	Applied bool
	// CondFailed is set if this operation's condition did not hold, or the operation was
	// impossible. Found, Version and Value then describe the key: for kvop.Increment, the value
	// that could not be incremented.
	CondFailed bool
	// Version is the version of the operation's own write, or of the value that it read (MACH-3).
	// It is 0 if a read found nothing.
	Version uint64
	// Value is the value that was read, or the new value after a kvop.Increment. It may share
	// memory with the entries that were passed to Apply.
	Value []byte
	// TTL is the key's remaining TTL, for kvop.Get with Expiry. It is 0 if the key does not expire.
	TTL time.Duration
	// Count is the number of keys that a kvop.DeleteRange deletes.
	Count uint64
}

// Result is the result of one log entry.
type Result struct {
	// Index and Term identify the entry. A caller must compare both: another leader's command may
	// have the same index.
	Index uint64
	Term  uint64
	// ResultIndex is the index at which the command was first executed, which is Index unless
	// Duplicate is set. For CmdQueryDecision it is the index of the commit decision, if there is
	// one.
	ResultIndex uint64
	Status      Status
	// Duplicate is set if this is the saved result of an earlier execution.
	Duplicate bool
	// Session is the ID of the session that CmdOpenSession opened.
	Session uint64
	// Ops holds the result of each operation, in order, if the command was executed or a condition
	// failed.
	Ops []OpResult
	// Changes is nil if the entry's effect is exactly what its operations say, so that a
	// ChangeReader can derive it from the log. Otherwise it points to the actual changes.
	Changes *[]Change
}
