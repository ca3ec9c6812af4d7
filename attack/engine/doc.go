// Package engine executes one attack: it starts a system, runs a workload while faults are
// injected, heals the system, checks the history, and saves the run. It knows neither how nodes
// are started nor what the operations mean, so real servers and Maelstrom nodes share it.
//
// # Invariants
//
//	RUNNER-1  An operation is recorded before the driver sees it, and completed after the driver
//	          has returned. Its outcome is Failed only if the driver says so.
//	RUNNER-2  Real time never decides between pass and violation. If the cluster does not serve reads
//	          and writes after the faults, or the run is interrupted, the verdict is unknown,
//	          unless the history already has a violation. The one exception is the check of
//	          package recovery, which a test asks for with Config.Load. Replicas that differ are a
//	          violation only if all of them keep answering, and their data has stopped changing.
//	          In a Simulation no machine is slow, so a cluster that does not serve is a violation,
//	          unless a fault has destroyed data.
//	RUNNER-3  If the cluster does not start, a fault cannot be carried out, or a driver reports a
//	          FatalError, Run returns an error and no verdict.
//	RUNNER-4  When Run returns, the System and all clients are closed.
//	RUNNER-5  A node that exits by itself is a violation, unless it has a process.Excuse, which
//	          the verdict then names.
//	RUNNER-6  A refusal counts as a follower's only if a node gave it before the first fault, while
//	          another node served. It does not excuse a node that has served, if several nodes were
//	          seen to serve side by side.
//	RUNNER-7  Digests are evidence only after a write was seen to change one of them.
//	RUNNER-8  If the test's network has kept the nodes apart, the verdict is unknown, unless a node
//	          has exited by itself.
package engine
