// Package interp executes the steps of a specification. Compile turns a specification into
// closures once, and each Machine is one state of it, without the ghosts.
//
// A value of any sort is an int64. The Background gives the declared sorts their meaning, and must
// represent equal things by equal values. It must also satisfy the axioms, which Holds can test.
//
// Invariants:
//
//	INTERP-1 A term has the value that SMT-LIB gives it. Arithmetic that overflows an int64 panics.
//	INTERP-2 Take evaluates all guards and assignments in the old state. If a guard is false, the
//	         state does not change.
//	INTERP-3 A machine stores only the entries that differ from their initial values. A quantifier
//	         that a var bounds visits only the true entries that match the var's other arguments.
//	INTERP-4 Take allocates only to store a new entry.
//	INTERP-5 Results, and the order of calls to the Background, depend only on the calls made.
package interp
