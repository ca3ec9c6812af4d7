// Package exit has the exit codes of the program and the errors that carry them. It also lets a
// command end while one of its calls is blocked.
//
// Invariants:
//
//	EXIT-1  Every error that a user sees says what was tried, why it failed and, if there is
//	        something to do, what to do next.
//	EXIT-2  A code never claims more than is known: NotApplied and Denied are only for requests that
//	        certainly changed nothing; otherwise the code is Unknown.
//	EXIT-3  An error with a method ExitCode() int decides its code; every other error is Failure.
package exit
