// Package recovercmd has the command `recover`, which makes a cluster of the nodes that are left
// after a majority was lost. Package kv/recovery does the work.
//
// Contract, by number:
//
//	RCMD-1  Without --accept-data-loss nothing is written.
//	RCMD-2  What the plan costs is said before anything is done, and by each step that has a plan.
//	RCMD-3  Plans and inspections go to the output stream, as JSON, everything else to the error
//	        stream.
//	RCMD-4  The old and the new directory never overlap, so that deleting the old one is safe.
package recovercmd
