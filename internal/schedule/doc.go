// Package schedule makes a bubble of testing/synctest repeat exactly. It edits copies of a few
// files of Go's standard library for `go build -overlay`, and neither changes the Go installation
// nor affects a program that is built without the overlay.
//
// A schedule is a positive number. In a process that was built by NewCompiler and started with
// Environ, one goroutine of the bubble has the turn. When it blocks, the schedule chooses the next
// one. The schedule also decides the cases of select statements, the order of maps and of
// simultaneous timers, and the values of math/rand and crypto/rand.
//
// Invariants:
//
//	SCHED-1  The course of a bubble depends on the code, its inputs and the schedule. It does not
//	         depend on real time, the load of the machine, collections or addresses.
//	SCHED-2  Virtual time advances while a goroutine waits for a mutex, so a bubble cannot freeze.
//	SCHED-3  An edit that does not apply to the installed version of Go is an error.
//
// A process must run only one bubble at a time, and a bubble depends on those that ran before it.
// Goroutines switch only where they block, so a schedule finds no race between threads.
//
// NewProcessCompiler adds further edits, which divide the goroutines of the bubble into simulated
// processes, and pass their system calls to the kernel of package attack/simulate.
//
// With SEEDED_TRACE=1, a process prints each choice of a goroutine. If two runs differ, the first
// difference between their traces leads to the cause.
package schedule
