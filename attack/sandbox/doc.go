// Package sandbox starts an unmodified program so that the caller sees, and can delay or reject,
// the system calls that it chooses. It needs no privileges, and works with static programs and Go
// programs too, since it uses a seccomp filter with user notification (seccomp_unotify(2)). It is a
// tool for tests, not a security boundary.
//
// It requires Linux 5.19 on amd64 or arm64. Check reports whether the machine permits it.
//
// # Processes
//
// Start executes the calling program again, twice. This package's init function recognizes these
// helper processes by their names, so main needs no hook and test binaries work as they are.
//
//	caller ── guard ── launcher, which becomes the program ── the program's children
//
// The guard adopts all orphans below it, and kills them when the program or the caller ends. It is
// also the place for anything that must exist for as long as the program does, such as namespaces.
// The launcher installs the filter, passes its listener to the caller, and executes the program.
//
// # Invariants
//
//	SANDBOX-1  A system call that matches a Rule, in any thread or descendant of the program, is
//	           not executed before the Handler has returned Continue for it. The Handler may see a
//	           call twice if a signal restarts it.
//	SANDBOX-2  When Wait returns, the program and all its descendants have ended, including those
//	           that left its session, and the Handler is not called again.
//	SANDBOX-3  If the caller dies, even by SIGKILL, the program and all its descendants are killed.
//	SANDBOX-4  If the machine does not permit the filter, Start fails with ErrUnavailable. The
//	           program never runs without the filter.
//
// # Limits
//
// The program cannot gain privileges through setuid files. It is killed if it uses another ABI,
// such as that of 32-bit programs. A signal can interrupt a call until the caller has received it,
// so a program whose signal handlers lack SA_RESTART may see EINTR from calls that otherwise never
// return it.
package sandbox
