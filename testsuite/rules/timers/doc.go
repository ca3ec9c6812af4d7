// Package timers checks that no node spins, which no client notices but which occupies a processor.
// A tick must handle what is due, and a node must not run job after job without making progress.
package timers
