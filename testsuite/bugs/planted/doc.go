// Package planted shows that the testbed finds bugs: it plants bugs into the production code, and
// hunts them one at a time. Some were reported in other systems; the others are Holdfast's own.
//
// A mutant is a file in catalogue/: the source of the bug, a few small edits, and the oracles or
// the test that must find it. Package overlay compiles all mutants into one simulation (hunter/),
// each behind a switch; the source tree is not changed. With one switch on, the hunter runs seeds
// until an oracle fires. A mutant that takes many seeds also has a shrunk plan in plans/, which
// exposes it at once. Safety bugs of Raft, sessions and transactions also measure the
// specification: they are run with it as the only oracle. docs/internals/planted-bugs.md describes
// the files.
//
// Contract:
//
//	MUT-1  The old code of each edit occurs exactly once in its function: a mutant that no longer
//	       applies is an error, not a pass.
//	MUT-2  A mutant counts as found only if an oracle that it names fired; a crash or a timeout
//	       that it does not name is "found otherwise" and fails the scoreboard.
//	MUT-3  The plan or test that finds a mutant passes without it.
//	MUT-4  With all switches off, that plan has the same trace hash as in the clean program.
//	MUT-5  The oracles `specification` and `rules` are off while a mutant is hunted, unless the
//	       mutant names them. They are on when a plan runs without the mutant.
//	MUT-6  A mutant counts as rejected by the specification only if the rule that its file names
//	       fired, with all other oracles off. A panic is not a rejection.
package planted
