// Package semaphore bounds how many goroutines do something at the same time. A slot that is never
// released harms nobody until the last one is gone, so tests inspect all semaphores of a run.
package semaphore
