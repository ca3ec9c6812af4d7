// Package search runs a test many times: with consecutive seeds to find violations, and with fewer
// and fewer faults to shrink the script of a run that has found one.
package search
