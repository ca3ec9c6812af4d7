// Package crash decides what survives a power loss. It is the one crash model of the project's
// three disks: the simulated disk of netsim, the disk in memory of in-process runs, and the real
// directories of `holdfast attack`. Each of them keeps its own storage, describes what is not
// synced, and applies the decisions. The package does no I/O, and draws only from the caller's
// source of randomness.
//
// # Invariants
//
//	SURVIVAL-1  Each sector of a file survives as it was at the last sync, or after one of the later
//	            writes to it. Only Style.Torn mixes two consecutive versions of a sector.
//	SURVIVAL-2  A file is at least as long as the data that survives. What was appended and lost
//	            reads as zeros.
//	SURVIVAL-3  No write behind a truncation survives without that truncation.
//	SURVIVAL-4  A change of names survives whole or not at all, and never without an earlier change
//	            of one of the same names.
package crash
