// Package oracle observes the nodes of a simulated cluster and feeds the oracles of
// checker/invariant: which node leads, which entries are appended, truncated, committed and
// applied, what messages guarantee, and what survives a restart. The first violation ends the run.
//
// It inspects nodes from the outside, after each of their turns, and decodes the bytes that they
// send. It keeps its own copy of each node's log, so it does not depend on what the node remembers.
// The oracle Specification is the exception: nodes report each of their steps to it, and it replays
// them in the specifications of package spec.
//
// The oracles of workloads are in the workloads' own packages. They compare what clients see with
// the History of each partition, and report violations through Oracle.Check.
//
// Invariants:
//
//	ORA-1  Everything that changed in a turn is observed before any other process acts on it.
//	ORA-2  A violation is reported once, with the virtual time of the turn.
package oracle
