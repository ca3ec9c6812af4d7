// Command hunter reads a mutants.Task from its standard input, runs simulation seeds until the
// first failure, and prints a mutants.Report. Package mutants builds it with all bugs planted, and
// switches one of them on.
package main
