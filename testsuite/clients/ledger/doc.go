// Package ledger checks what clients read against the writes that they issued, for any mix of
// operations on any keys. It needs neither the logs of the nodes nor versions in every response, so
// it works for real processes and for all front ends.
//
// The ledger does not search for a linearization. It derives for each read an interval in which the
// state that it saw can have existed, and reports only contradictions that hold for every possible
// outcome of the writes whose outcome is unknown.
//
// # Invariants
//
//	LEDG-1  A value that a client sees was written by a write that had been called, and that was not
//	        reported as not applied.
//	LEDG-2  A version of a key has one value, and a write produces at most one version.
//	LEDG-3  A linearizable read reflects every write that was acknowledged before it began. A key is
//	        missing only if it may have been deleted, or if its TTL may have passed.
//	LEDG-4  The keys of an atomic read had their states at one common point in time.
//	LEDG-5  A watch delivers the changes of a key once and in order. It omits no acknowledged
//	        change, except before a reset.
package ledger
