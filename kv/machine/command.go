package machine

import "github.com/holdfastdb/holdfast/kv/kvop"

// CommandKind is the type of a command.
type CommandKind uint8

const (
	// CmdApply executes Ops atomically: all conditions hold, or nothing is done.
	CmdApply CommandKind = iota + 1
	// CmdOpenSession opens a session (Result.Session).
	CmdOpenSession
	// CmdCloseSession deletes the session and its saved results.
	CmdCloseSession
	// CmdKeepAlive keeps the session from expiring and updates Acked.
	CmdKeepAlive
	// CmdRaiseLevel raises the group's feature level to Seq. Session is the id of the cluster,
	// unless the group has one already.
	CmdRaiseLevel
	// CmdBeginRestore begins the restore of a backup into a group without keys (LevelRestore).
	// Session is the restore's id, Seq its base: at least the highest version in the backup, and at
	// most MaxRestoreBase. With base 0 it changes nothing, and only tells whether the restore could
	// begin or go on.
	CmdBeginRestore
	// CmdRestore writes keys with the versions that they have in the backup. Session is the
	// restore's id.
	CmdRestore
	// CmdEndRestore ends the restore: the group is used from now on. Session is the restore's id.
	// From LevelBounds on, it also raises the versions to Seq, like CmdRaiseVersions.
	CmdEndRestore
	// CmdAdvance adds to the lease time what the leader measured since its last one: Seq, in
	// nanoseconds, at most MaxAdvance. What has expired then is deleted (LevelLeases).
	CmdAdvance
	// What follows belongs to transactions over several partitions (LevelTxn, TxnPart). CmdPrepare
	// promises to execute Ops if the home of the transaction commits it. CmdCommitPrepared executes a
	// promise, CmdAbortPrepared removes one.
	CmdPrepare
	CmdCommitPrepared
	CmdAbortPrepared
	// CmdCommit decides a transaction in its home, and executes Ops there.
	CmdCommit
	// CmdQueryDecision asks the home what became of a promise.
	CmdQueryDecision
	// CmdForget removes finished promises from the decisions that name them.
	CmdForget
	// CmdRaiseVersions makes the versions of all later writes exceed Seq, which is at most
	// MaxRestoreBase (LevelBounds).
	CmdRaiseVersions
)

// Command is the payload of a normal log entry.
type Command struct {
	Kind CommandKind
	// Time is the proposing leader's wall clock in nanoseconds since the Unix epoch. The log time
	// is the highest one so far (MACH-5).
	Time int64
	// Session is the command's session, 0 for none: then it is not protected from being executed
	// twice.
	Session uint64
	// Seq numbers the CmdApply commands of a session from 1. A retry keeps it.
	Seq uint64
	// Acked confirms that the client has the results of all numbers up to it and will not retry
	// them; their saved results are deleted.
	Acked uint64
	// Ops are the operations of a CmdApply, CmdRestore, CmdPrepare or CmdCommit command, at least
	// one.
	Ops []kvop.Op
	// Txn is set for the commands of transactions.
	Txn *TxnPart
}
