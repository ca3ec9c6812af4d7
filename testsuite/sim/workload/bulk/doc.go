// Package bulk is the workload of large values, large results and greedy clients. It drives nodes
// to their limits, where the memory oracle (package rules/memory) checks what they hold.
//
// Shared clients write large values, and read many of them at once. The history records a short
// name for each value, after the workload has checked all of its bytes.
//
// One more client speaks the protocol itself, to do what the Go client never does: it acknowledges
// results late or never, sends sequence numbers out of order, beyond the window or twice, closes
// sessions whose transactions are unfinished, and asks for more leases and watches than fit.
//
// Most plans make the limits small, so that a value of 2 KiB is large. A few keep the limits of
// production, and have values of hundreds of KiB.
package bulk
