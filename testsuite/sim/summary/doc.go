// Package summary describes runs in a few lines of text: what was done to the cluster, what was
// checked, and with which result. It serves simulated, in-process and live runs, whose evidence has
// the same counters.
package summary
