// Package generated measures how many unknown bugs the randomized runs find. It derives small bugs
// from the source code, compiles a random sample of them into one program, each behind a switch
// (package switches), and runs seeds of the simulation and of package inprocess with many switches
// on. A failing run is bisected until one mutant is left. docs/internals/mutation.md has the method
// and the score.
//
// Contract:
//
//	MTN-1  A mutant counts as found only if a run fails in which no other mutant is on, and the same
//	       run passes with all switches off.
//	MTN-2  With all switches off, the program behaves like the unchanged one.
//	MTN-3  The ID of a mutant, and whether a sample has it, do not depend on its line or on other
//	       functions. A sample can therefore be measured again after the testbed has changed.
//	MTN-4  A run that never ends is stopped by its CPU time, not by the wall clock.
package generated
