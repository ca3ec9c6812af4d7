//go:build !unix

package osio

// Allocate returns zeroed memory.
func Allocate(size int) ([]byte, error) { return make([]byte, max(size, 0)), nil }

// Free releases what Allocate returned.
func Free([]byte) {}
