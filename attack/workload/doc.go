// Package workload defines what the clients of an attack do, and how their history is checked.
// New returns the built-in workloads, which docs/test-your-system/attack-file.md describes. A Go
// test brings its own as a Custom. Other implementations of Workload can use Review for their
// explanations and reports.
//
// # Invariants
//
//	LOAD-1  A workload never writes the same value twice, and replaces its keys throughout the run,
//	        so that the size of the history and the cost of its check grow linearly.
//	LOAD-2  A violation is reported only if it is certain. An operation with an unknown outcome may
//	        take effect at any later time, and a cas that did not apply says nothing about the
//	        register.
//	LOAD-3  A run without an acknowledged write, or without successful final reads, never passes.
//	LOAD-4  No result of a driver causes a panic. A wrong value is a violation, and a malformed
//	        result leaves the run undecided.
//	LOAD-5  If a write that the driver reported as failed is observed, the explanation names the
//	        rule by which the driver decided so.
//	LOAD-6  A check ends within CheckTimeout, or when its context ends. It is then undecided.
//	LOAD-7  A request that is invalid on purpose counts as failed whatever its response is, so any
//	        effect of it is a violation. So is its acknowledgment.
//	LOAD-8  At the level durable, an incomplete final read counts only after a time without progress.
package workload
