// Package txn executes transactions that span partitions, by two-phase commit over the Raft logs of
// those partitions.
//
// A transaction has one part for each partition that holds some of its keys. One of these is its
// coordinator partition. The transaction is identified by a sequence number in the client's session
// in that partition, and a session executes each sequence number at most once (MACH-4). The leader
// of that partition is the coordinator, and the other partitions are the participants. The
// coordinator asks each participant to prepare its part, which checks the conditions and locks the
// keys. It then appends one entry, the decision, to the log of the coordinator partition. A
// decision to commit executes the coordinator partition's own part, and lists the prepared parts by
// their log indexes. Each participant is then asked to commit its part. (In package machine, a
// prepared part is called a prepared transaction.)
//
//	coordinator                            participant
//	  │── prepare ──────────────────────────►│ entry j: check conditions, lock keys
//	  │◄─────────────── vote: prepared at j ─│
//	entry d, the decision: check conditions,
//	  write, and record the prepared part j
//	  │── commit j ─────────────────────────►│ entry: write the keys, unlock
//	  │◄──────────────────────── commit ack ─│
//	entry, shared by many transactions:
//	  forget the prepared part j
//
// Recovery needs no other state. The state machine keeps a record of each decision to commit until
// all its parts are forgotten, so a new leader of the coordinator partition can resend the commit
// requests. A participant that has held a prepared part for a long time queries the coordinator
// partition for the decision.
//
// Package machine applies the log entries. This package decides which messages to send and which
// commands to propose. It is deterministic, and kv/node calls it on the event loop. Messages may be
// lost, duplicated and delayed.
//
// One round of prepare requests is an attempt. If an attempt runs into another transaction's key
// lock, the coordinator aborts it, which releases its locks, and starts another attempt after a
// random backoff. No transaction waits for a lock while it holds one, so there are no deadlocks.
// Later attempts first reserve their keys (package reserve), and so wait for their turn while they
// hold no locks.
//
// spec/commit.spec specifies this protocol and proves its safety. Tests use an Observer to check
// each message and proposal against that specification.
//
// # Invariants
//
//	TPC-1 A transaction is decided exactly once, by one entry in the log of its coordinator
//	      partition (MACH-16).
//	TPC-2 A participant writes its part only if the transaction was committed, and exactly once.
//	TPC-3 A coordinator belongs to one term of the coordinator partition. It starts only after the
//	      state machine has applied all entries of earlier terms, and prepares only if the sequence
//	      number is unused. So no older decision can be applied later and refer to the prepared
//	      parts of an earlier attempt.
//	TPC-4 Only votes of the current attempt count, and only the prepared parts that the decision
//	      lists are committed.
//	TPC-5 Once a commit decision is proposed, no prepared part is aborted until the coordinator
//	      knows that the decision did not commit the transaction.
//	TPC-6 The record of a decision is kept until all participants have acknowledged their commit.
//	TPC-7 Timeouts only determine when a participant queries the decision. A prepared part is
//	      committed or aborted only as the log of the coordinator partition says, or aborted because
//	      its coordinator has abandoned the attempt (TPC-5).
//	TPC-8 A coordinator holds a bounded amount of values that participants have read. Transactions
//	      that read large values still complete when they do not all fit at once.
//	TPC-9 A transaction that has run into a key lock or a reservation reserves its keys before its
//	      next attempt, and a range delete before every attempt. No step of an attempt waits for a
//	      reservation.
//	TPC-10 A slow partition gets few copies of the requests that are waiting there, and gets more
//	      time once it has voted after a timeout.
//	TPC-11 Two leaders without a link between them commit through a replica that reaches both.
package txn
