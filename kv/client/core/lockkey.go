package core

import "bytes"

// IsLockKey reports whether a key has the form that a Lock uses for a holder or a waiter:
// "lock/{NAME}/", the lease ID in hexadecimal, and possibly the suffix that Layout.Near adds.
// Writing such a key changes its version, and thus the order of the queue.
func IsLockKey(key []byte) bool {
	rest, found := bytes.CutPrefix(key, []byte("lock/{"))
	nameEnd := bytes.LastIndex(rest, []byte("}/"))
	if !found || nameEnd < 1 {
		return false
	}
	id, suffix, hasSuffix := bytes.Cut(rest[nameEnd+len("}/"):], []byte("."))
	if !isLeaseID(id) {
		return false
	}
	return !hasSuffix || len(suffix) > 0 && len(bytes.Trim(suffix, "0123456789abcdefghijklmnopqrstuvwxyz")) == 0
}
