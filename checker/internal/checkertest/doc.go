// Package checkertest has what the tests of several checkers share: random and hand-written
// histories of a register, and the measurement of CPU time in benchmarks.
package checkertest
