// Package invariant observes Raft replicas from the outside and reports the first event that
// violates a proven property of Raft.
//
// The oracles know nothing of the implementation: they are given plain facts (this replica became
// leader in that term, this replica applied that entry) and return nil or a violation for each. The
// caller sets the violation's time. An observation takes constant time unless documented otherwise.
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
//	StateMachineSafety  Figure 3, §5.4.3: one entry per index is applied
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
package invariant
