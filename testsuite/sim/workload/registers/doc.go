// Package registers is the workload of gets, puts, deletes and compare-and-sets on a few keys,
// including multi-key operations and scans. Its items are plan.Plan.Operations, on which faults and
// other workloads build. It records its operations in the history, which must be linearizable.
package registers
