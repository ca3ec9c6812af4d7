// Package load is the workload that checks availability under overload and on slow machines. A
// trial measures the capacity of a cluster, offers a part of it at a fixed rate, disturbs the
// cluster once, and judges the calls while that load keeps running.
//
// Its thresholds hold only if nothing else disturbs the cluster, so a trial has a plan of its own.
// It reports violations of liveness whose fingerprints begin with "liveness/load/".
package load
