// Package txn executes transactions over several partitions, by two-phase commit over their logs.
//
// A transaction is a number in a client's session in one partition, its home. The leader of the
// home coordinates. It has all other partitions promise their part, which locks the keys, and then
// writes one entry into the log of the home: that entry decides. It names the promises, by their
// places in their logs. Each of them is then finished. Nothing else is needed to recover: a new
// leader of the home finds the decisions in its state machine, and a partition that has held a
// promise for long asks the home what became of it.
//
//	home                                 another partition
//	  │── prepare ─────────────────────────►│ entry j: check conditions, lock keys
//	  │◄───────────────────── promised at j ─│
//	entry d: check own conditions, write,
//	         note the promise at j
//	  │── finish j ────────────────────────►│ entry: write with version j, unlock
//	  │◄─────────────────────────── finished ─│
//	entry, for many transactions: forget j
//
// Package machine has the entries. This package decides what to send and to propose; it is
// deterministic, and called by kv/node on its event loop. Messages may be lost, repeated and late.
//
// A transaction that meets the lock of another one lets go of its own locks, and begins again after
// a random pause. So nothing waits that holds a lock, and there is no deadlock.
//
// spec/commit.spec specifies this protocol and has the proof of its safety. Through an Observer,
// tests check each message and proposal against that specification.
//
// Invariants:
//
//	TPC-1 One entry of the home decides a transaction, once (MACH-16).
//	TPC-2 A partition writes only what the home has committed, exactly once.
//	TPC-3 A coordinator belongs to one term of the home's leader. It begins when the home's state
//	      has everything from earlier terms, and only if the number is unused there: so no older
//	      commit can follow that names promises of an earlier attempt.
//	TPC-4 Only promises of the present attempt count, and only those that the commit names are
//	      finished.
//	TPC-5 Once a commit is proposed, nothing is dropped until it is known that it was not executed.
//	TPC-6 A decision is kept until all promises that it names are finished.
//	TPC-7 Time only decides when a partition asks. What becomes of a promise is always read from the
//	      log of the home.
//	TPC-8 The values that a coordinator holds are bounded, and transactions that read large values
//	      still complete when there are more of them than fit.
package txn
