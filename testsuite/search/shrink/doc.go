// Package shrink minimizes failing plans. It removes whatever the violation does not need (faults,
// operations, clients, nodes, partitions, delays, settings, time), and describes the remaining run
// in words. Workloads contribute their own edits (plan.Workload).
//
// It works like delta debugging: an edit is kept if the plan still fails in the same way. Passes go
// from coarse to fine, and each pass goes from large ranges to single items. When no edit helps,
// the same edits are tried with other seeds, because much of a plan may only serve to produce a
// timing that another seed produces without it.
//
// Invariants:
//
//	SHRINK-1  The result fails with the fingerprint of the original plan (VER-4).
//	SHRINK-2  Each plan that is tried is valid, and is fair if the original was (plan.Fair).
//	SHRINK-3  The result is a function of the plan and the number of runs allowed. The number of
//	          workers does not affect it, and a time limit affects it only if it is reached.
//	SHRINK-4  No more plans are executed than allowed, except for a few runs that confirm that the
//	          original plan and the result fail deterministically.
package shrink
