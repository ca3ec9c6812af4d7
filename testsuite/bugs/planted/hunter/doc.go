// Command hunter reads a planted.Task from its standard input, runs simulation seeds until the
// first failure, and prints a planted.Report. Package planted builds it with all bugs planted, and
// switches one of them on.
package main
