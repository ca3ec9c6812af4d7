// Package machine is the replicated state machine of one partition: it applies committed log
// entries, returns their results, and writes all changes to a storage engine in one batch. It uses
// no clock, no randomness and no setting that may differ between replicas; the time is in the
// entries.
//
// # Contract
//
// The owner calls Open once, then Apply with the committed entries in order. One lane at a time
// (env.LaneApply) calls the machine, including reads: a Get during Install would see a mixed state.
// A result has index and term of its entry; a client's request may be answered only if both are
// those it was proposed at. Results may share memory with entries and saved results, which must not
// be modified. The engine's Batch must copy its arguments.
//
// A snapshot is not a file but the engine's state at the applied index. Export takes it on the
// machine's lane; its chunks are read on another (env.LaneSnapshot). A receiver opens a Stage on
// the machine's lane, writes the chunks on the other, and passes the complete stage to Install on
// the machine's lane. Stage and Install need that no call of an earlier stage is in progress. A
// machine has one stage at a time.
//
// A machine can keep rows in a cache, which its owner shares between machines. What it has there is
// always the state at the applied index: Apply changes it after the engine, and Install begins with
// an empty view.
//
// Errors about records that no machine writes are ErrDamaged; errors of the engine are passed on.
//
// docs/formats.md has the bytes of commands, engine keys and chunks.
//
// # Commands
//
// All replicas answer a payload that cannot be decoded, or exceeds Limits, with StatusInvalid: it
// is in the log, so it cannot be refused. Only the latter advances the log time.
//
// All conditions are checked against the state before the command; its operations then see each
// other's writes in order. Erasing a key also deletes its version: a later put has a higher one,
// since log indexes grow.
//
// # Restores
//
// A group without keys can get those of a backup, with their versions (CmdBeginRestore, CmdRestore,
// CmdEndRestore). Its indexes are lower than those versions, so later writes add the restore's base
// to their index. Base is the highest Newest of the groups that the backup is from, or higher.
//
// From LevelBounds on, restored keys can have a TTL, and the base can be raised at any time
// (CmdRaiseVersions). The group remembers its earlier bases while saved results or prepared
// transactions need them.
//
// # Leases
//
// A key can end with a lease, or after a time. Both are measured in lease time, which passes only
// by CmdAdvance: the leader proposes what its monotonic clock measured while it led. So neither a
// wall clock nor an election ends anything early, and time does not begin again with a leader.
// Nothing ends between two such commands. A key that was written again does not end with the lease
// that it had, since its version is another one; the note about it stays until the lease ends.
//
// From LevelExpiry on a second record finds that note by the key. Only operations that tell, keep
// or change a time read it, so plain writes cost nothing more.
//
// # Transactions
//
// A transaction over several partitions is decided in one of them, its home. The others promise
// their part (CmdPrepare): conditions are checked, results are known, and the keys are locked.
// Nothing is written until CmdCommitPrepared, which the home's leader sends once CmdCommit was
// applied there; then the writes have the index of the promise as their version, which the client
// was told. Package txn sends the commands.
//
// A promise locks what it writes against all others, and what it only reads against writes.
// Commands that meet a lock get StatusBlocked, and leave their number unused. A promise is named by
// its index: what is sent for an earlier one, late or twice, has no effect on the next.
// Operations on leases ignore locks, because they do not use their key. From LevelBounds on, one
// that has a condition on its key is blocked like a read.
//
// spec/commit.spec specifies these rules. Through an Observer, tests check each entry against it.
//
// # Images
//
// A group has two images, told apart by one bit of their keys. One is current, the other is empty
// or has a part of a snapshot. A stage continues with chunks of any size, of any replica that
// exports the same index: their running sums depend on the pairs alone.
//
// # Invariants
//
//	MACH-1  Entries are applied in order, each exactly once: a gap or repetition panics.
//	MACH-2  Data, sessions, applied index, hash and log time change in one engine batch: after a
//	        crash they are all of the same index.
//	MACH-3  A key's version is the log index of its last write, plus the highest base that a restore
//	        or a raise set before. So writes always give a higher version than all that the key had,
//	        also across an erase, and in the cluster of the backup.
//	MACH-4  A numbered request of a session is executed at most once, which is decided when the
//	        entry is applied. A repetition gets the first result, or StatusSeqTooOld once the client
//	        has acknowledged it, also when it is delayed and reordered.
//	MACH-5  Log time is the highest time of any applied command; it never goes back.
//	MACH-6  Sessions expire by log time alone, are evicted in order of their last activity in the
//	        log or by MACH-19, and never return: StatusSessionUnknown.
//	MACH-7  A command without StatusOK changes no key.
//	MACH-8  The state hash is a function of the entries alone: not of how they were split into Apply
//	        calls, nor of restarts. It covers each entry's index, term, writes, session effects and
//	        results.
//	MACH-9  Memory is bounded by Limits: sessions, saved results, their bytes. That of one ApplyUpTo
//	        is bounded by its argument and the result of one entry, whatever the feature level.
//	MACH-10 Install replaces all of the state or nothing, in one batch; the state is durable when it
//	        returns nil, and it never replaces a newer one.
//	MACH-11 A stage's record says what the other image has: both change in one batch, so that a
//	        crash leaves a stage that can be resumed. Apply and Stage write different keys.
//	MACH-12 The state in the engine is its owner's: a replica never continues from the state of
//	        another one, even of the same group and node.
//	MACH-13 The feature level changes by a command alone, so at the same entry on all replicas, or
//	        while there is only one (SetCluster). It never decreases. A version that does not
//	        support it stops, and does not open the data.
//	MACH-14 A restore begins only in a group without keys, and below LevelBounds only once. Until it
//	        has ended, nothing else is executed or read. Its commands may be repeated at any time.
//	MACH-15 Lease time never passes faster than the clocks of leaders. So a lease lasts at least its
//	        TTL from its last renewal, and at most MaxAdvance longer while a leader advances the
//	        time.
//
//	MACH-16 CmdCommit decides a transaction, once, by its number in a session (MACH-4), and only if
//	        it was proposed in the term of its attempt. Its decision is kept until every promise
//	        that it names is finished.
//	MACH-17 A promise is finished only by its index, or dropped. Until then its locks hold, also
//	        after a restart or in a snapshot.
//	MACH-18 From LevelExpiry on, a key ends as its last write says, also within one command. A write
//	        that keeps the expiry neither shortens nor prolongs it.
//	MACH-19 From LevelBounds on, the bytes of saved results are bounded in the engine too. A command
//	        that asks for values gets StatusWindowFull while the earlier results of its session are
//	        too large, so the lowest unacknowledged number always passes. Above the limit of the
//	        group, the session with the largest results is evicted. A CmdPrepare that asks for
//	        values gets StatusBlocked while the open promises have read too much.
//	MACH-20 From LevelBounds on, no user can use up the leases of a group: a user who holds as many
//	        leases as remain free gets no more.
//
// A leader whose wall clock is far ahead advances the log time and so expires sessions: their
// clients get StatusSessionUnknown, and nothing is executed twice.
package machine
