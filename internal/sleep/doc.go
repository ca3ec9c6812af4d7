// Package sleep has sleeps that a context can interrupt.
package sleep
