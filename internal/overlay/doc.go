// Package overlay compiles many bugs into one program, each behind a run-time switch, without
// changing the source tree.
//
// A bug is a list of edits. Each edit names a package and a function, and replaces a sequence of
// tokens in the body of that function. It therefore survives changes of formatting and comments,
// and the move of the function to another file.
//
// An Overlay holds copies of the affected files for `go build -overlay`. Each bug gets its own
// edited copy of a function, and the original begins with a call of that copy:
//
//	func (r *Raft) f(x int) { if planted_COMM_01 { r.f_planted_COMM_01(x); return };
//
// A switch is on if the environment variable SwitchVariable holds the ID of its bug when the
// program starts. The original code keeps its line numbers. Compile errors and stack traces show
// edited code as commit.go[COMM-01].
//
// An edit cannot change a declaration, because declarations are shared by all bugs.
package overlay
