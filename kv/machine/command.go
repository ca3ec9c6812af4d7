package machine

import "time"

// OpKind is the type of an operation.
type OpKind uint8

const (
	// OpPut writes Value under Key.
	OpPut OpKind = iota + 1
	// OpErase removes Key.
	OpErase
	// OpGet reads Key as part of a command. It sees writes of earlier operations of the same
	// command.
	OpGet
	// OpRestore writes Value under Key with Version. It belongs to CmdRestore, and has no
	// condition. With a TTL, which requires LevelBounds, the key expires.
	OpRestore
	// OpIncrement adds Delta to the decimal integer under Key; a missing key counts as 0. It has a
	// condition of its own: the value is such an integer, and the sum has 64 bits. It needs
	// LevelLeases.
	OpIncrement
	// OpLeasedPut is OpPut for a value that ends with Lease or, if that is 0, after TTL. The lease
	// must be there. This and what follows needs LevelLeases.
	OpLeasedPut
	// OpLease begins Lease with TTL, or renews it. Key only says where the lease is.
	OpLease
	// OpKeepLease renews Lease, which must be there.
	OpKeepLease
	// OpEndLease ends Lease, if it is there. Its keys are deleted soon after.
	OpEndLease
	// OpExpire writes the value of Key again, to end after TTL, or never if that is 0. It does
	// nothing if there is no value, if If does not hold, or if there is no time to remove. It needs
	// LevelExpiry.
	OpExpire
)

// CondKind is the type of a condition on a key.
type CondKind uint8

const (
	// CondNone is no condition.
	CondNone CondKind = iota
	// CondAbsent requires that the key has no value.
	CondAbsent
	// CondExists requires that the key has a value.
	CondExists
	// CondVersion requires the key's version to be Op.CondVersion, which is not 0.
	CondVersion
	// CondValue requires the key's value to equal Op.CondValue.
	CondValue
)

// Op is one operation of a CmdApply command. Any operation may have a condition, which is checked
// against the state before the command.
type Op struct {
	Kind OpKind
	Cond CondKind
	// Expiry lets OpPut and OpIncrement keep the time or lease of the key, and OpGet tell it. It
	// needs LevelExpiry.
	Expiry bool
	// If belongs to OpExpire.
	If  ExpireIf
	Key []byte
	// Value is what OpPut and OpRestore write; it may be empty.
	Value []byte
	// Version belongs to OpRestore, Delta to OpIncrement.
	Version uint64
	Delta   int64
	// Lease and TTL belong to OpLeasedPut and operations on leases, TTL also to OpExpire and
	// OpRestore.
	Lease uint64
	TTL   time.Duration
	// User, for OpLease, is the user whose quota a new lease counts against. It needs LevelBounds.
	User []byte
	// CondVersion and CondValue belong to the CondKind of the same name.
	CondVersion uint64
	CondValue   []byte
}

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
	// promises to execute Ops if the home of the transaction commits it. CmdFinish executes a
	// promise, CmdDrop removes one.
	CmdPrepare
	CmdFinish
	CmdDrop
	// CmdCommit decides a transaction in its home, and executes Ops there.
	CmdCommit
	// CmdSettle asks the home what became of a promise.
	CmdSettle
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
	Ops []Op
	// Txn is set for the commands of transactions.
	Txn *TxnPart
}
