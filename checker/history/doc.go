// Package history holds what clients saw: every operation and transaction with its call, return,
// outcome and result. The checkers use no other input.
//
// An operation's position in real time is given by two event numbers, Call and Return, from one
// strictly increasing sequence. The Recorder assigns them in the order in which events are reported
// to it. Timestamps in nanoseconds are only for display, since a wall clock cannot order two events
// that are close together.
//
// docs/test-your-system/history-format.md describes the file format (JSON lines, versioned).
//
// # Invariants
//
//	HIS-1  Every event number is used once: calls and returns are totally ordered.
//	HIS-2  Each operation has one of three outcomes. OK: it got a response, which is in its Result.
//	       Failed: it has not been and will not be applied. Unknown: it may have been applied, may
//	       be applied later, or may never be, and its Return is Never.
//	HIS-3  A compare-and-set or put-if-absent whose condition did not hold is OK with
//	       Result.Swapped false and the key's actual state; it is not Failed.
//	HIS-4  A Call is recorded before the request can have any effect, a Return after the response
//	       has arrived. Otherwise the checker is given false facts.
//	HIS-5  A Reader returns exactly what a Writer wrote. Bad input gives an error that names the
//	       line, never a panic; a truncated file is an error.
//	HIS-6  A transaction that is OK did exactly its Ops, in their order and atomically. If a
//	       condition did not hold, its Ops are only its reads.
//
// Only SyncRecorder may be used by more than one goroutine.
package history
