// Package oracle observes the nodes of a cluster, and reports the first event that violates a
// property of Raft or of placement. An Oracle watches a simulated cluster: which node leads, which
// entries are appended, truncated, committed and applied, what messages guarantee, and what
// survives a restart. The first violation ends the run.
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
//
// # Properties of Raft
//
// The oracles of these properties must know nothing of the implementation. They are given plain
// facts (this replica became leader in that term, this replica applied that entry) and return nil
// or a violation for each, so live runs use some of them too. The caller sets the violation's time.
// An observation takes constant time unless documented otherwise.
//
// Rules for the caller:
//
//   - Events are reported in the order in which they happen.
//   - A replica id (group, node) is never reused after its disk was lost: a wiped node returns
//     under a new id, or is forgotten by Forget.
//   - Hashes cover the whole entry (kind and command), so that equal hashes mean equal entries.
//
// Oracles and the source of their properties (Raft, extended version, unless given):
//
//	ElectionSafety      Figure 3: at most one leader in a term
//	LeaderAppendOnly    Figure 3: a leader only appends to its log
//	LogMatching         Figure 3, §5.3: same index and term imply the same entry and prefix
//	LeaderCompleteness  Figure 3, §5.4: committed entries are in all later leaders' logs
//	Progress            term, commit, applied and match do not decrease
//	StateHash           replicas at the same applied index have the same state
//	Durability          an acknowledged write is on the disks of a majority
//	Recovery            the state that a message relied on survives a restart
//	Configurations      §6, dissertation ch. 4: one history of legal steps, used when appended
//
// An oracle keeps reporting a violation: observing the same fact again returns the same violation
// again. The zero values are not usable, so each oracle has a constructor. Oracles are not safe for
// concurrent use.
//
// Oracles use a few words of memory per log index and group; Forget, where an oracle has it, bounds
// that in long runs.
package oracle
