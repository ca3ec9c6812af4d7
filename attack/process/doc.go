// Package process runs programs together with everything that they start, and stops, kills and
// pauses them as a unit.
//
// On Linux it uses the guard of package sandbox, and needs seccomp and namespaces only if a Command
// asks for them. Other Unix systems use a process group, which a daemon can leave. On Windows,
// Spawn fails.
//
// # Invariants
//
//	GROUP-1  When Done is closed, all processes of the Group have ended and their output has been
//	         written. The end of the main process ends the others.
//	GROUP-2  No process of a Group outlives the caller, even if the caller is killed with SIGKILL.
//	GROUP-3  When Pause returns nil, all processes of the Group have stopped.
//	GROUP-4  LosePower rolls files back only after all the given Groups have ended, and no sync
//	         completes between the end of the first Group and that of the last.
//	GROUP-5  If the caller dies, a Janitor removes its directories, after the Groups that were given
//	         the Janitor have ended.
package process
