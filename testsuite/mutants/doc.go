// Package mutants shows that the testbed finds bugs: it plants bugs into the production code, one
// at a time, and hunts them. Most are known from other systems; the others are Holdfast's own
// earlier bugs, or break one of its invariants.
//
// A mutant is a file in catalogue/: the source of the bug, a few small edits, and the oracles that
// may find it. The edits are applied to copies of the files, which `go build -overlay` uses in
// place of the originals; the source tree is not changed. The mutated simulation (hunter/) then
// runs seeds until an oracle fires, of sharded clusters if the mutant says so.
//
// Contract:
//
//	MUT-1  Each edit's old text occurs exactly once in its file: a mutant that no longer applies
//	       is an error, not a pass.
//	MUT-2  A mutant counts as found only if an oracle that it names fired; a crash or a timeout
//	       that it does not name is "found otherwise" and fails the scoreboard.
//	MUT-3  The same seeds are clean without the mutant (testsuite's own tests).
package mutants
