// Package check has the commands that check a recorded history against a model and a consistency
// level, and the data directory of a stopped node for integrity.
//
// `check history` has one flow (flow.go): read the file, choose a check, run it, print the verdict,
// and draw. registers.go, transactions.go and objects.go adapt the three checkers to that flow.
//
// Invariants:
//
//	CHECK-1  Exit code 0 means that everything was checked and nothing was wrong: a search that hit
//	         a bound, a history without acknowledged operations, and unreadable data end with 11.
//	CHECK-2  Input of the wrong kind is an error (exit code 1), never a verdict.
//	CHECK-3  `check data` changes nothing, and rejects a directory that is in use.
//	CHECK-4  It reports where the damage is, and what the node does about it when it next starts.
//	         Unreadable data does not hide damage.
//	CHECK-5  The end of the context and --timeout stop every phase of `check history` promptly. It
//	         still prints a verdict, which is unknown unless the check had already decided.
//	CHECK-6  No flag of `check history` is ignored silently: one that does not apply to the history
//	         is a usage error, or causes a note.
//	CHECK-7  A report or picture that cannot be written never hides the verdict.
package check
