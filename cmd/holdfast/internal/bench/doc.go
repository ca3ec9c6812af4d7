// Package bench measures a cluster through the Go client and can record the history of its clients
// for `holdfast check history`.
//
// In a closed loop each client sends its next operation when the previous one has completed, which
// measures throughput. At a fixed rate operations have a schedule, and latency counts from the
// scheduled time, so that a stall is charged to all operations that wait for it ("coordinated
// omission"): it measures latency.
//
// Invariants:
//
//	BENCH-1  Latencies cover the operations that succeeded; all others are counted by their
//	         outcome.
//	BENCH-2  At a fixed rate, operations that could not begin before the end are reported as missed.
//	         Only the first operation of a client may begin later.
//	BENCH-3  A recorded run writes unique values to keys that nobody else uses, and its history has
//	         every operation that was sent.
package bench
