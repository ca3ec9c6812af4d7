// Package kernel is a small Linux for the goroutines of one bubble. It gives unmodified code hosts,
// processes, TCP, UDP and files, below the packages net, os and syscall. It only works in a program
// that was built by schedule.NewProcessCompiler.
//
// One goroutine runs at a time, and none loses the processor within the kernel unless it sleeps, so
// the kernel has no locks. Each entry point begins with enter and ends with leave.
//
// The files are real, so that mmap works. Each call that changes or syncs one first goes to the
// node's disk.Disk, which chooses crash points and saves what a power loss can undo.
//
// # Invariants
//
//	KERNEL-1  No goroutine opens a real socket or starts a real process.
//	KERNEL-2  A system call of a node that is not simulated fails, and Findings names it.
//	KERNEL-3  A node changes no files but those of its data directory and its private root.
//	KERNEL-4  After the end of a process, nothing that its goroutines do reaches a file or a socket.
//	KERNEL-5  While a process is paused, none of its system calls begins or returns, except to
//	          print, and each goroutine stops at the end of its next wait.
//	KERNEL-6  If a process waits for a mutex of a dead process, or uses a socket of another process,
//	          Config.Abandon is called.
package kernel
