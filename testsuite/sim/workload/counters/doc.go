// Package counters is the workload of increments. Each increment adds 1 to a different base-4 digit
// of its counter, so a value shows which increments took effect and how often.
package counters
