// Package budget bounds the searches of the checkers by steps, by time and by a context, and lets
// another goroutine observe their progress.
//
// Contract, by number:
//
//	BUD-1  Once a budget is exhausted it stays exhausted, and Err reports the first reason.
//	BUD-2  Without a timeout and a cancellation, the outcome depends only on the steps spent.
package budget
