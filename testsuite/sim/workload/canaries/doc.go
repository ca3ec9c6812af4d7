// Package canaries is the workload that gives the faults of a run something to lose. A canary is a
// put of a key that nothing else writes, and that is read back after healing. The other workloads
// mostly overwrite their keys, which hides a lost write from the clients, and under dense faults
// few of their writes succeed at all.
//
// Canaries are written in batches, each in a gap that the plan leaves between its faults
// (plan.Plan.LeaveGap). The last writes of a batch have usually just been acknowledged, or are
// still in flight, when the next fault begins. They are operations on registers, so a lost one
// makes the history not linearizable.
package canaries
