// Package live has the command `live`, which runs fault-injection tests with real server processes
// on this machine.
//
// Invariants:
//
//	LIVECMD-1  The exit code is the verdict's (checker/verdict): 0 pass, 10 violation, 11 unknown or
//	           vacuous, 12 liveness; for several runs the worst. Vacuous runs count only if they are
//	           the majority.
//	LIVECMD-2  Each run is saved to a directory below --dir, with its report, plan, history, verdict
//	           and the logs of its nodes, and with their data if it did not pass.
//	LIVECMD-3  The servers are processes of this program; none is left when the command ends.
package live
