//go:build unix

package osio

import "golang.org/x/sys/unix"

// Allocate returns zeroed memory outside Go's heap. Pages take physical memory only once they are
// written. Free releases the memory.
func Allocate(size int) ([]byte, error) {
	if size <= 0 {
		return nil, nil
	}
	return unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
}

// Free releases what Allocate returned. Nothing may use it afterwards.
func Free(memory []byte) {
	if memory != nil {
		_ = unix.Munmap(memory)
	}
}
