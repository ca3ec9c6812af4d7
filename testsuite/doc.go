// Package testsuite holds the tests that attack whole clusters with random faults, and check what
// their clients saw: in the simulation (sim), with real servers in one process (inprocess), and
// with real processes (live). README.md has a map of the folders.
//
// `go test -v ./testsuite -run TestChaos` runs a bounded number of seeds, and prints a line for
// each and a total. When one fails, it prints what was violated, the command that repeats it, and
// where its report is.
package testsuite
