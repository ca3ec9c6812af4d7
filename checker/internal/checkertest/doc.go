// Package checkertest has what the tests of several checkers share: random histories of a correct
// register, and the measurement of CPU time in benchmarks.
package checkertest
