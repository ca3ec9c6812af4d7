// Package gc tunes the garbage collector for simulations and randomized tests, which allocate much
// and keep little. With the default setting they collect every few megabytes, and spend up to a
// third of their time on it.
package gc
