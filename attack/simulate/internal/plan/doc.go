// Package plan decides what happens to the nodes of a simulated run. It draws a plan from a seed,
// chooses the stalls of goroutines, and reduces a failing plan to the faults and stalls that
// matter. It executes nothing.
//
// # Invariants
//
//	SIMPLAN-1  A plan depends only on the test and the seed.
//	SIMPLAN-2  A run that is given the stalls of another run of its plan takes the same course.
//	SIMPLAN-3  Removing a fault or a stall from such a plan changes nothing before it.
//	SIMPLAN-4  Stalls begin after Calm and end with the faults. Those that are drawn cover at most
//	           a third of the time, plus the length of one.
//	SIMPLAN-5  Reduce only returns a plan that it has seen fail in the same way.
package plan
