// Package supervise runs a command for as long as a lease allows, and stops the command together
// with every process that it started.
//
// Run starts the program again as a supervisor, which starts the command. The caller sends each new
// deadline of the lease to the supervisor, so the supervisor can stop the command in time even if
// the caller is killed or suspended:
//
//	caller ─┬─ supervisor ── command ── its children
//	        └─ witness (only with a controlling terminal)
//
// The command stays in the caller's process group, as under flock(1), so terminals, pipelines and
// job control work as they would without the caller. A group of its own would be easier to signal,
// but would have to take over the terminal, which breaks pagers and Ctrl-C for the calling script.
//
// The supervisor moves to a session of its own, where signals for that group do not reach it. It
// finds the command's processes by ancestry, not by group, which also covers programs that create
// groups of their own, such as timeout(1). The witness reports to the caller whether a signal went
// to the whole group, as Ctrl-C does.
//
// Linux makes the supervisor the parent of orphaned descendants. macOS cannot, so there a command
// without a terminal gets its own process group, and with a terminal a process that was orphaned
// before the stop began is not found. Other systems have no supervisor: Run kills only the command.
//
// Invariants:
//
//	SUPER-1  The command's processes get SIGKILL before the deadline, whatever happens to the
//	         caller.
//	SUPER-2  Run returns only after the command's processes have exited. There are two exceptions,
//	         both for a command that exits without having been stopped or interrupted: status 0
//	         leaves all its background processes running, and another status leaves the daemons,
//	         which are the processes in other sessions.
//	SUPER-3  The command inherits the caller's open files, terminal and ignored SIGHUP. It gets each
//	         Ctrl-C once, and decides itself whether to exit.
package supervise
