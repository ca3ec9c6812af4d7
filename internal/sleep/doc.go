// Package sleep has sleeps that a context can interrupt, and wakes goroutines that wait for work.
package sleep
