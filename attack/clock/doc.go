// Package clock shifts the wall clock of unmodified programs, including static and Go programs.
//
// A time namespace cannot shift that clock, and LD_PRELOAD only reaches programs that use the C
// library. So a Clock is a sandbox.Handler. It hides the vDSO from each program that is executed,
// which makes the program ask the kernel for the time, and it answers those calls itself.
//
// # Invariants
//
//	WALL-1  All processes of a program see the same offset in CLOCK_REALTIME, its coarse variant,
//	        CLOCK_TAI, gettimeofday and time. The monotonic clocks are not changed.
//	WALL-2  A wait until a time of the wall clock takes as long as the program expects when the
//	        wait begins. The deadline is corrected in the program's memory.
//
// # Limits
//
// The times of files are not shifted. A jump does not end a wait that has already begun.
package clock
