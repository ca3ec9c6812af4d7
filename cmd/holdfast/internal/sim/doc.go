// Package sim has the commands of the deterministic simulator.
//
// Invariants:
//
//	SIMCMD-1  The exit code is the verdict's: 0 pass, 10 violation, 11 unknown or vacuous, 12
//	          liveness. The replay of a failure that is gone ends with 0.
//	SIMCMD-2  A failed run is kept in a directory, and the command that replays it is printed.
//	SIMCMD-3  A hunt continues where it was interrupted, only with the same program and seeds. Its
//	          shards together find what one machine would find.
//	SIMCMD-4  A shrunk run fails as the original did, and replays. Shrinking a run that does not
//	          fail is an error (1).
package sim
