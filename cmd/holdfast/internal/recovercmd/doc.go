// Package recovercmd has the command `recover`, which builds a cluster from the surviving nodes
// after a majority was lost. Package kv/recovery does the work.
//
// Invariants:
//
//	RCMD-1  Without --accept-data-loss nothing is written.
//	RCMD-2  Each step that has a plan reports the possible data loss before it does anything.
//	RCMD-3  Plans and inspections go to the output stream, as JSON, everything else to the error
//	        stream.
//	RCMD-4  The old and the new directory never overlap, so that deleting the old one is safe.
package recovercmd
