// Package sandbox starts an unmodified program so that the caller sees, and can delay or answer,
// the system calls that it chooses. It needs no privileges, and works with static programs and Go
// programs too, since it uses a seccomp filter with user notification (seccomp_unotify(2)). It is a
// tool for tests, not a security boundary.
//
// It requires Linux on amd64 or arm64, and version 5.19 for the filter. Check and CheckIsolation
// report whether the machine permits the filter and the namespaces.
//
// # Processes
//
// Start executes the calling program again, twice. This package's init function recognizes these
// helper processes by their names, so main needs no hook and test binaries work as they are.
//
//	caller ── guard ── launcher, which becomes the program ── the program's children
//
// The guard adopts all orphans below it, and kills them when the program or the caller ends. If the
// program is isolated, the guard is process 1 of its namespaces, and creates sockets there for the
// caller.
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
//	           program never runs without the filter, unless Config.Unfiltered is set.
//	SANDBOX-5  An isolated program has a network of its own. The only IP traffic that enters or
//	           leaves it passes through the sockets and the device of the caller's Network.
//	SANDBOX-6  When Pause returns nil, no thread of the program or its descendants runs any of its
//	           own code until Resume.
//
// # Limits
//
// The program cannot gain privileges through setuid files. It is killed if it uses another ABI,
// such as that of 32-bit programs. A signal can interrupt a call until the caller has received it,
// so a program whose signal handlers lack SA_RESTART may see EINTR from calls that otherwise never
// return it. An isolated program shares the caller's files, including Unix sockets that have a
// path.
package sandbox
