//go:build !linux

package snapfile

import bolt "go.etcd.io/bbolt"

// releasePages leaves it to the kernel to evict the pages that have been read.
func releasePages(*bolt.Tx) {}
