// Package txn decides whether the transactions of a history satisfy an isolation level, from read
// uncommitted to strict serializability. A single operation is a transaction of one.
// docs/test-your-system/models.md defines the levels.
//
// The first step is the method of Elle (github.com/jepsen-io/elle), with Adya's names for
// anomalies. Reads and versions give facts about the order of two transactions:
//
//   - ww: both wrote a key, and one before the other;
//   - wr: one read what the other had written;
//   - rw, an anti-dependency: one read a key before the other wrote it;
//   - real time: one had ended before the other began.
//
// Each level forbids some cycles of facts. If there is no such cycle, the transactions are replayed
// in an order that agrees with the facts, and each read is compared. Where the facts leave the
// order open and the replay fails, a solver (internal/order) repairs the order or proves that none
// exists. After a violation, the weaker levels are decided in turn until one holds.
//
// Versions order the writes of a key, and reads report which write they saw. Without versions,
// values show that if they are unique, and the order follows from transactions that read a key
// before they wrote it, and from real time. Lists show the order of their elements; if there are
// versions, too, both must agree. A Scan is a read of every key with that prefix that the history
// writes, also of those that it did not find, so a phantom is an ordinary rw fact.
//
// Contract, by number:
//
//	SER-1  A violation is reported only if no order satisfies the level. Knowing less never turns a
//	       pass into a violation.
//	SER-2  A pass has been replayed: there is an order that produces every response.
//	SER-3  A check that reaches a bound or is cancelled is undecided, and never passes.
//	SER-4  A transaction with an unknown outcome counts as committed, with all its writes, once any
//	       of them was seen; otherwise it may have taken effect at any time after its call, or
//	       never.
//	SER-5  A failed transaction took no effect; from read committed on, a read that saw it is a
//	       violation.
//	SER-6  A cycle has the name of the weakest guarantee that it breaks, and is a shortest one of
//	       that name, unless the search for it reaches its bound. If it is long, and real time makes
//	       it shorter, that one is shown. Real time is not blamed in a history that was found not to
//	       be serializable.
//	SER-7  Unless the check is cancelled, the result is a function of history and options.
//	SER-8  Result.Satisfies holds and Result.Violates does not. The first finding shows the latter.
//
// Stale reads are ignored. A key that is used both as a list and as a single value is not decided.
package txn
