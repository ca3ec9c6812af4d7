// Package spec has the formal specifications of Holdfast's protocols: raft.spec for one Raft group,
// partition.spec for the keys, sessions and clients on top of it, and commit.spec for two-phase
// commit over several groups.
//
// Each text is used twice. Solvers prove it safe for any number of nodes (spec/prove), and tests
// execute its steps next to the production code, and fail if the code takes a step that the text
// forbids (spec/raftcheck, spec/partitioncheck, spec/commitcheck). No second copy exists that could
// drift.
//
// docs/internals/verification.md says what is proved, what is trusted and what is outside.
package spec
