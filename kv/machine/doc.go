// Package machine is the replicated state machine of one Raft group: a partition, or the metadata
// group. It applies committed log entries, returns their results, and writes their effects to a
// storage engine in atomic batches. It is deterministic: it uses no clock, no randomness and no
// setting that may differ between replicas. Time enters only through the log.
// docs/internals/glossary.md defines the terms, and package feature lists the feature levels, such
// as LevelBounds.
//
// # Contract
//
// The replica calls Open once, and then Apply with the committed entries in order. All calls,
// including reads, must come from one serial job queue, the machine's lane (env.LaneApply), because
// a Get during Install would see a mixture of two states. A Result carries the index and term of
// its entry, and may be returned to a client only if both match those at which the request was
// proposed. Results may share memory with entries and with the machine's state, so neither results
// nor entries may be modified. The engine's Batch must copy its arguments.
//
// A machine can keep rows, which are keys with their values and versions, in a cache that it shares
// with other machines. The cached rows always belong to the state at the applied index: Apply
// updates them after the engine, and Install starts with an empty view of the cache.
//
// A record is one key-value pair in the engine. It holds a user's key, or internal state such as a
// session. Errors about records that no machine could have written wrap ErrDamaged. Errors of the
// engine are passed on. docs/internals/formats.md specifies the encoding of commands, engine
// records and chunks.
//
// # Structure
//
// Machine decodes each entry and dispatches it through the table in commandtable.go to one of these
// components. They share a store, which collects the current engine batch and feeds the state hash:
// a running hash of the effects of all entries, which replicas compare to detect divergence.
//
//	sessionTable  client sessions and their saved results, for exactly-once execution
//	executor      evaluates and applies operations on keys, as operations.go describes them
//	leaseTable    the lease time and the key leases
//	expiryTable   which keys expire, and their deletion
//	participant   prepared transactions and their key locks
//	coordinator   the records of commit decisions
//	restorer      restores from backups, and version bases
//	keyspaceTable the keyspaces of etcd's API, which package keyspace describes
//
// # Commands
//
// A command is the payload of a log entry. It carries the wall-clock time of the leader that
// proposed it, and the highest such timestamp so far is the log time. Once it is committed, even a
// bad command has to be applied, so every replica gives it StatusInvalid. A command that exceeds
// Limits still advances the log time. One that cannot be decoded, or that needs a higher feature
// level, does not.
//
// All conditions of a command are checked against the state before the command. Its operations then
// run in order, and see each other's writes. Deleting a key also deletes its version. A later put
// still gets a higher version, because log indexes only grow.
//
// # Sessions
//
// A client opens a session in each group that it writes to, and gives each write a sequence number.
// The session saves the result of the write until the client acknowledges it, so a retry gets that
// saved result and is not executed again. A session's window limits how far a sequence number may
// be ahead of the acknowledged one.
//
// # Restores and version bases
//
// The version of a write is its log index plus the group's version base, which is initially 0.
//
// A group without keys can restore the keys of a backup, with their versions (CmdBeginRestore,
// CmdRestore, CmdEndRestore). Those versions may exceed the group's log indexes, so the restore
// sets a base that is at least the highest version that the backed-up groups had assigned
// (Machine.Newest).
//
// From LevelBounds on, restored keys can have a TTL, and the base can be raised at any time
// (CmdRaiseVersions). Each such change is called a raise. The group remembers its earlier bases for
// as long as saved results or prepared transactions need them.
//
// # Key leases and TTLs
//
// A key can expire together with a lease, or when its own TTL runs out. Both are measured in lease
// time, a replicated clock that only CmdAdvanceLeaseTime moves: the leader proposes the time that
// its monotonic clock has measured while it was leader. So neither a wrong wall clock nor an
// election makes anything expire early, and a new leader does not restart the TTLs. Nothing expires
// between two such commands. An expiry applies to one version of a key, so overwriting the key
// cancels it.
//
// # Transactions
//
// A transaction that spans partitions uses two-phase commit. One of the partitions, the coordinator
// partition, decides it. Each of the others, the participants, first prepares its part
// (CmdPrepare): it checks the conditions, computes the results and locks the keys, but writes
// nothing. That part is then a prepared transaction. The decision is a CmdCommit, which despite its
// name can also abort. After a commit, the coordinator partition's leader has each participant
// propose CmdCommitPrepared. Their writes get the version of their CmdPrepare, which is the version
// that the client has received. Package txn proposes these commands.
//
// A prepared transaction holds exclusive locks on the keys that it writes, and shared locks on the
// keys that it only reads. A command that conflicts with a lock gets StatusBlocked, and its
// sequence number remains unused. A prepared transaction is identified by its log index, so a late
// or duplicate message for an earlier one cannot affect it. Operations that grant, renew or revoke
// a lease ignore key locks, because their key only selects the partition. From LevelBounds on, a
// lease operation with a condition on its key is blocked like a read.
//
// From LevelBounds on, a command can check a range: it fails unless the keys in the range and their
// versions have the expected digest. A prepared transaction holds a shared lock on each range that
// it has checked, which also covers the keys that do not exist. From LevelDeletion on, a command
// can delete a range. If it is prepared, it holds an exclusive lock on that range.
//
// spec/commit.spec specifies these rules, and spec/partition.spec those of sessions. Tests check
// each entry against both through an Observer.
//
// # Raft snapshots
//
// An image is a complete copy of a group's state in the engine. Each group has room for two images,
// whose engine keys differ in one bit. One image is current. The other, the spare image, is empty
// unless a Raft snapshot is being received.
//
// A Raft snapshot is not a file, but the current image at the applied index. The sender captures it
// with Export on the machine's lane, and reads it in chunks on another lane (env.LaneSnapshot). The
// receiver opens a Stage on the machine's lane, and writes the chunks into the spare image on the
// other lane. This is called staging. Install, again on the machine's lane, then swaps the images.
// A machine has one stage at a time, and neither Stage nor Install may be called while a call on an
// earlier stage is in progress.
//
// An interrupted transfer can resume with chunks of any size, from any replica that exports the
// same index, because the running checksum that links the chunks depends only on the records, and
// not on where the chunks end.
//
// # Invariants
//
//	MACH-1  Entries are applied in order, each exactly once. A gap or a repeated entry panics.
//	MACH-2  Keys, sessions, the applied index, the state hash and the log time change in one engine
//	        batch, so after a crash they all belong to the same index.
//	MACH-3  A key's version is the log index of its last write, plus the highest base that a restore
//	        or a raise had set by then. So a write always gives a key a higher version than it ever
//	        had, even before it was deleted, and even in the cluster that a backup came from.
//	MACH-4  Each sequence number of a session is executed at most once, which is decided when the
//	        entry is applied. A retry gets the first result, or StatusSeqTooOld once the client has
//	        acknowledged that result, even if the retry is delayed or reordered.
//	MACH-5  The log time is the highest timestamp of any applied command other than
//	        CmdAdvanceLeaseTime. It never decreases.
//	MACH-6  Sessions expire by log time alone. They are evicted in order of their last activity in
//	        the log, or by MACH-19. A session never comes back: it gets StatusSessionUnknown.
//	MACH-7  A command whose status is not StatusOK changes no key.
//	MACH-8  The state hash depends only on the entries, and not on restarts or on how the entries
//	        were divided among calls of Apply. It covers each entry's index, term, writes, effects
//	        on sessions and results.
//	MACH-9  Limits bounds the memory for sessions, and the number and size of saved results. At
//	        every feature level, the memory of one ApplyUpTo is bounded by its maxBytes plus the
//	        result of one entry.
//	MACH-10 Install replaces either the whole state or nothing, in one batch. The state is durable
//	        when Install returns nil, and Install never replaces a newer state.
//	MACH-11 The stage's record describes the contents of the spare image. Both change in one batch,
//	        so a crash leaves a stage that can be resumed. Apply and Stage write different keys.
//	MACH-12 The state in the engine belongs to one replica, its owner. A replica never continues
//	        from the state of another replica, even one of the same group on the same node.
//	MACH-13 The feature level changes only by a command, and so at the same entry on all replicas,
//	        or during disaster recovery, while the group has only one replica (SetCluster). It never
//	        decreases. A program that does not support the level stops, and does not open the data.
//	MACH-14 A restore begins only in a group without keys, and below LevelBounds only once. Until it
//	        has ended, no key is read, and the only other commands that are executed are
//	        CmdRaiseLevel and CmdAdvanceLeaseTime. A restore's commands may be retried at any time.
//	MACH-15 Lease time never passes faster than the leaders' clocks. So a lease lasts at least its
//	        TTL from its last renewal, and while a leader advances the lease time at most a margin
//	        longer: LeaseResolution from LevelBounds on, and MaxAdvance below that level.
//	MACH-16 CmdCommit decides a transaction at most once, by its sequence number in a session
//	        (MACH-4), and only if it was proposed in the term of its attempt. The record of a commit
//	        is kept until every prepared transaction that it lists has been committed.
//	MACH-17 A prepared transaction is either aborted, or committed by a command that names its
//	        index. Until then its locks are held, even across a restart or a Raft snapshot.
//	MACH-18 From LevelExpiry on, the last write of a key determines when it expires, even within one
//	        command. A write that preserves the TTL neither shortens nor extends it.
//	MACH-19 From LevelBounds on, the size of the saved results in the engine is bounded too. A
//	        command that asks for values gets StatusWindowFull while the earlier results of its
//	        session are too large. Later results do not count, so the lowest unacknowledged sequence
//	        number is never delayed. Above the limit of the group, the session with the largest
//	        results is evicted. A CmdPrepare that asks for values gets StatusBlocked while the
//	        prepared transactions have read too much.
//	MACH-20 From LevelBounds on, no user can use up the leases of a group: a user who holds as many
//	        leases as remain free gets no more.
//	MACH-21 A range check holds only if the range has the expected keys and versions, and no prepared
//	        transaction will write a key in it. While the check is prepared, no key in the range is
//	        inserted, changed or deleted, not even by expiry.
//	MACH-22 A Cut contains the writes of a prepared transaction exactly if the view of its
//	        coordinator partition has the decision to commit it. Without that view it is Tentative.
//	MACH-23 A range delete deletes all keys of its range but the reserved ones, or none if they
//	        exceed its limits. While it is prepared, nothing else reads or writes these keys.
//	MACH-25 A LockQueue has exactly the keys of its queue at the applied index, in the order of
//	        their versions. The index of these queues is bounded by Limits, and affects no command.
//	MACH-26 From LevelDeletion on, the journal has the Result.Changes of every applied entry from
//	        its first index on, even after a crash. It is bounded by the log and by Limits, and
//	        affects no command.
//	MACH-30 From LevelDeletion on, a participant can put keys with a lease. A lease that has ended is
//	        kept until it has no keys and no prepared transaction uses it, and until then a
//	        revocation reports it as found.
//	MACH-31 The work of an entry grows about linearly with its operations and the keys that they
//	        touch, whatever else is in its batch or is locked.
//
// A leader whose wall clock is far ahead advances the log time, and thereby expires sessions. Their
// clients get StatusSessionUnknown, and nothing is executed twice.
package machine
