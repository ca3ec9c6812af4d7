// Package live runs Holdfast clusters of real processes on this machine. Nothing in it is
// simulated: sockets, files, syncs and signals are the operating system's.
//
// A Cluster owns the processes. An Actor records the operations of a client, which a plan lists or
// a Load draws. A Watch polls the status of all nodes and checks it with the oracles of
// testsuite/sim/oracle. Holdfast makes a Cluster a target for the plans of testsuite/live/attack.
//
// Contract, by number:
//
//	PROC-1  Only processes that a Cluster started itself get a signal. Package attack/process starts
//	        and ends them, so none outlives Close, or this process if it dies first.
//	PROC-2  A fault succeeds only if it took effect: a kill if the operating system reports death
//	        by SIGKILL, a pause if it reports the process as stopped, a lost disk if the node is a
//	        member again under another replica id.
//	PROC-3  Time never decides between pass and violation. What does not happen within its bound
//	        is an ErrHang, which makes a verdict unknown.
//	PROC-4  Values are unique in a history, and some keys are written once, so that the final
//	        reads show the loss of any single acknowledged write of those.
//	PROC-5  A power loss takes exactly what package attack/disk rolls back, and only while the
//	        node's process is gone. If the tracking failed, no file is changed and that is an error.
//
// HOLDFAST_TESTS=long (make test-long) adds partitions that follow the nodes, and a snapshot of
// 64 MiB. HOLDFAST_LIVE_SNAPSHOT_MIB=1100 makes it larger (make live-snapshot).
package live
