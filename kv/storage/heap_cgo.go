//go:build cgo

package storage

// InHeap reports whether Go's heap holds the cache and the memtables. With cgo, Pebble allocates
// them in C.
const InHeap = false
