// Package batches lets the testbed make the batches of commands so small that the few keys of a run
// fill many of them.
package batches
