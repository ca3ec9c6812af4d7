package machine

import "github.com/holdfastdb/holdfast/kv/kvop"

// CommandKind is the type of a command. The numbers are part of the log format, and their order has
// no meaning. commandtable.go lists the properties and the handler of each kind.
type CommandKind uint8

// Commands of clients and their sessions.
const (
	// CmdApply executes Ops atomically: unless all conditions hold, it does nothing.
	CmdApply CommandKind = 1
	// CmdOpenSession opens a session, and returns its ID in Result.Session.
	CmdOpenSession CommandKind = 2
	// CmdCloseSession deletes the session and its saved results.
	CmdCloseSession CommandKind = 3
	// CmdKeepAlive keeps the session from expiring, and acknowledges results up to Acked.
	CmdKeepAlive CommandKind = 4
)

// Commands for the keyspaces of etcd's API. They have a KeyspacePart, and the value of their only
// result is the keyspace's reply.
const (
	// CmdKeyspace executes a client's request.
	CmdKeyspace CommandKind = 17
	// CmdRestoreKeyspace executes a step of a load during the restore whose ID is Session. The
	// load must have the same ID, and CmdEndRestore finishes it.
	CmdRestoreKeyspace CommandKind = 18
)

// Commands that maintain the group. They use Session and Seq for their own arguments.
const (
	// CmdRaiseLevel raises the group's feature level to Seq. Session becomes the group's cluster
	// ID, unless the group already has one.
	CmdRaiseLevel CommandKind = 5
	// CmdBeginRestore begins to restore a backup into an empty group. Session is the ID of
	// the restore. Seq is its version base, which is at least the highest version in the backup and
	// at most MaxRestoreBase. If Seq is 0, the command is a dry run: it only reports whether the
	// restore could begin or resume.
	CmdBeginRestore CommandKind = 6
	// CmdRestore writes keys with the versions that they have in the backup. Session is the ID of
	// the restore.
	CmdRestore CommandKind = 7
	// CmdEndRestore ends the restore whose ID is Session, and opens the group to clients. From
	// LevelBounds on, it also raises the versions to Seq, like CmdRaiseVersions.
	CmdEndRestore CommandKind = 8
	// CmdAdvanceLeaseTime advances the lease time by Seq nanoseconds, but at most by MaxAdvance,
	// and deletes the leases and keys that have expired. Seq is the time that the leader has
	// measured since its previous CmdAdvanceLeaseTime. From LevelBounds on, an Acked above 0
	// limits the deletions to Acked-1 (see AdvanceCommand).
	CmdAdvanceLeaseTime CommandKind = 9
	// CmdRaiseVersions makes the versions of all later writes exceed Seq, which is at most
	// MaxRestoreBase.
	CmdRaiseVersions CommandKind = 16
)

// Commands of two-phase commit. They all have a TxnPart.
const (
	// CmdPrepare prepares a participant's part of a transaction: it evaluates Ops and locks their
	// keys, but writes nothing.
	CmdPrepare CommandKind = 10
	// CmdCommitPrepared performs the writes of a prepared transaction, and releases its locks.
	CmdCommitPrepared CommandKind = 11
	// CmdAbortPrepared discards a prepared transaction, and releases its locks.
	CmdAbortPrepared CommandKind = 12
	// CmdCommit decides a transaction in its coordinator partition. Ops are that partition's own
	// part, and executing them commits the transaction. The transaction is aborted instead if
	// Txn.Status is not StatusOK, or if a condition of Ops fails.
	CmdCommit CommandKind = 13
	// CmdQueryDecision asks the coordinator partition whether a prepared transaction has committed,
	// and aborts the transaction if it is still undecided.
	CmdQueryDecision CommandKind = 14
	// CmdForget removes prepared transactions that their participants have committed from the
	// decision records that list them.
	CmdForget CommandKind = 15
)

// Command is the payload of a normal log entry.
type Command struct {
	Kind CommandKind
	// Time is the proposing leader's wall clock in nanoseconds since the Unix epoch. The log time
	// is the highest Time so far (MACH-5).
	Time int64
	// Session is the ID of the client's session. If it is 0, nothing prevents a retry of the
	// command from being executed again.
	Session uint64
	// Seq is the command's sequence number within its session, starting at 1. A retry has the same
	// sequence number.
	Seq uint64
	// Acked acknowledges that the client has received the results of all sequence numbers up to and
	// including it, and will not retry them. Their saved results are deleted.
	Acked uint64
	// Ops are the operations of CmdApply, CmdRestore, CmdPrepare and CmdCommit, which need at least
	// one. Other commands have none.
	Ops []kvop.Op
	// Txn is set for the commands of two-phase commit.
	Txn *TxnPart
	// Keyspace is set for the commands of keyspaces.
	Keyspace *KeyspacePart
}
