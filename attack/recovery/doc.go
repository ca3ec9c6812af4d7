// Package recovery checks whether and when a server recovers from faults while its load continues.
//
// A client that waits for each response slows down with the server, which hides an overload that
// sustains itself. A Generator therefore sends writes on a fixed schedule, before, during and after
// the faults. Judge compares the writes after the faults with those before them.
//
// # Invariants
//
//	RECOVERY-1  The time at which a write is due does not depend on any response. Its latency and
//	            its deadline count from that time, and it is never retried.
//	RECOVERY-2  Judge is a pure function of a History.
//	RECOVERY-3  Missed deadlines are a violation only if the same run shows that the server could
//	            have recovered: it carried the load before the faults, it had three times the time
//	            that its measured capacity needs for the backlog, and the machine stayed fast
//	            enough. Otherwise the result is inconclusive.
package recovery
