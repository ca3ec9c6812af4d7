// Package objects checks histories of operations on counters, sets, queues, locks, lists, strings,
// banks and comments. (checker/linear checks registers, and checker/txn transactions.)
//
// The first six models are checked for linearizability, and counters and sets also for eventual
// consistency. Banks and comments are checked for the invariants of Jepsen's workloads with these
// names. An operation without an answer may have taken effect at any time after its call, or never.
//
// Each object is checked by itself. Each model has its own algorithm, which decides the usual
// histories without trying orders, and names the few operations that show a violation:
//
//   - A counter's reads must lie within the bounds that the additions and the other reads set. If
//     all additions are equal, these rules are complete.
//   - A set's reads must agree with each other, and with the inserts and removes of each element.
//     These rules are complete unless the set has both removes and reads of all members.
//   - A queue must not invent, duplicate, lose or reorder a value, and must not appear empty while
//     it holds one. With unique values, these rules are complete.
//   - A lock's critical sections must not overlap, and each failed attempt must meet one of them.
//   - A list's longest read fixes the order of its appends, which must agree with real time.
//   - A string's reads are attributed to the puts and appends that made them, and then ordered.
//   - A bank's reads must each add up to the total.
//   - A read of comments that shows an insert must show all inserts that completed before it began.
//
// What these algorithms leave open goes to a search for an order: a specialized search for counters
// and sets, and a general one (searcher.go) for the rest, such as a queue in which many values
// repeat. A search can take exponential time, so Options bound its steps, its memory and its time.
// The tests compare the algorithms and the searches with Porcupine or with a brute force.
//
// Contract, by number:
//
//	OBJ-1  A violation is reported only if it is certain, and a pass only if it is proved.
//	OBJ-2  An object whose check reaches a bound or is canceled before it has a verdict is
//	       undecided, and Result.Stopped has the reason.
//	OBJ-3  Without a timeout and a cancellation, the result is a function of the operations and the
//	       options.
//	OBJ-4  A finding lists the few operations that its sentence speaks of. If the sentence is
//	       NoOrder, they contradict each other whatever the other operations did.
//	OBJ-5  A queue in which each value is enqueued at most once is decided without a search, in
//	       O(n log n) time, whatever outcomes are unknown.
//	OBJ-6  The rules for locks and the order that they propose take O(n log n) time, and a proposed
//	       order counts only after it has been replayed.
//	OBJ-7  A search ends promptly at each of its bounds and starts no goroutine. A violation that
//	       it has found is reported even if a bound is reached while the finding is minimized.
package objects
