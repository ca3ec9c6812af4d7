// Package zone quickly decides whether the history of one register is linearizable, provided that
// its values are distinct or its responses report versions. Otherwise the result is undecided, and
// checker/linear falls back to its search. The register model is described in checker/linear.
//
// The method follows Gibbons and Korach 1997 ("Testing Shared Memories", §4). A write that took
// effect and the responses that show its value form a cluster. The cluster's zone is the interval
// between its earliest return and its latest call. If the return comes first, the register held the
// value throughout the zone, and no other cluster can lie within it. Otherwise the cluster can be
// placed at any single point of its zone. This package extends the method as follows:
//
//   - A compare-and-set that took effect comes directly after the write that it replaced. Such
//     chains are blocks, and a block is treated like a cluster.
//   - An unknown write took effect if its value was seen, or if a compare-and-set that took effect
//     replaced it. It gets the version under which it was seen. An unknown write that was never
//     seen is needed only if a delete found a key that would otherwise be absent, or if a
//     compare-and-set expects a version or a repeated value that no other write explains.
//   - Known versions order their blocks. A block counts as called no earlier than the blocks before
//     it in that order, and as returning no later than the blocks after it.
//   - Absence is not a unique value, so a response that shows the key absent does not identify the
//     delete that it followed, and most deletes do not report their version. A plan guesses where
//     the deletes go, by matching them to the gaps between blocks, each as late as possible, and
//     adjusting the matching wherever the key must be absent (matching.go). A search in the order
//     of the zones then finds a linear order, without backtracking if the guesses are right. When
//     it gets stuck, it jumps back to the last point at which the operation that must return next
//     could have been placed, and places it there (jump.go). It gives up when its budget is
//     exhausted.
//
// Rules that compare two or a few operations reject most non-linearizable histories immediately,
// and name exactly those operations. Any other history is rejected only after the search has tried
// every relevant order, either of the whole history or, if that is too long, of a few responses
// near the point where the search got stuck. Responses are then dropped for as long as the
// remaining ones still contradict each other (reduce.go).
//
// The running time is O(n log n). It consists of sorting, of searches with budgets proportional to
// n and, only to minimize the set after RuleSearch, of further searches with a separate limit.
//
// # Invariants
//
//	ZONE-1  An accepted history is linearizable: each order is replayed by Verify, which shares
//	        nothing with the rest of the package.
//	ZONE-2  A rejected history is not linearizable.
//	ZONE-3  Unless the caller's limits are exhausted, the result is a function of the operations and
//	        the horizon.
//	ZONE-4  Bad input is undecided; nothing panics.
//	ZONE-5  Exhausted limits may leave a history undecided, or the set of a rejected one large. They
//	        never turn an acceptance into a rejection or vice versa.
package zone
