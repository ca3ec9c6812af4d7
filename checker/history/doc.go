// Package history holds what clients saw: every operation and transaction with its call, return,
// outcome and result. The checkers look at nothing else.
//
// Two numbers of one strictly increasing sequence (Call and Return) give an operation's place in
// real time. The Recorder assigns them in the order in which events are reported to it. Times in
// nanoseconds are for people only, since a wall clock cannot order two events that are close
// together.
//
// docs/history-format.md describes the file format (JSON lines, versioned).
//
// Contract, by number:
//
//	HIS-1  Every event number is used once: calls and returns are totally ordered.
//	HIS-2  Each operation ends in one of three ways. OK: it was answered, and its Result says how.
//	       Failed: it has not been and will not be applied. Unknown: it may have been applied, may
//	       be applied later, or never; its Return is Never.
//	HIS-3  A compare-and-set or put-if-absent whose condition did not hold is OK with
//	       Result.Swapped false and the key's actual state; it is not Failed.
//	HIS-4  A Call is recorded before the request can have any effect, a Return after the answer
//	       has arrived. Otherwise the checker is given false facts.
//	HIS-5  A Reader returns exactly what a Writer wrote. Bad input gives an error that names the
//	       line, never a panic; a truncated file is an error.
//	HIS-6  A transaction that is OK did exactly its Ops, in their order and atomically. If a
//	       condition did not hold, these are only what it has read.
//
// Only SyncRecorder may be used by more than one goroutine.
package history
