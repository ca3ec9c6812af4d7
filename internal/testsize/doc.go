// Package testsize chooses how much the tests do. The variable HOLDFAST_TESTS selects one of three
// sizes, each of which includes the smaller ones:
//
//	default  what `go test ./...` runs, in a few minutes
//	full     more seeds, and the tests that take long; the gate runs them
//	long     many more seeds and longer scripts; the nightly run has them
//
// HOLDFAST_LONG=1 is the same as HOLDFAST_TESTS=long.
package testsize
