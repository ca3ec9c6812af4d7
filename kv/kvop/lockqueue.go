package kvop

import (
	"bytes"
	"strconv"
)

// The queue of the distributed lock NAME consists of the keys "lock/{NAME}/MEMBER", ordered by
// version. Clients of all releases share this format.
const (
	lockQueueStart = "lock/{"
	lockQueueEnd   = "}/"
)

// LockQueue returns the prefix of the keys in the queue of a distributed lock.
func LockQueue(name string) []byte { return []byte(lockQueueStart + name + lockQueueEnd) }

// LockQueueOf returns the prefix of the queue that a key belongs to, or nil if the key belongs to
// no queue. The keys of the lock "a}/b" also begin with the prefix of the lock "a", so the longest
// prefix counts. The result shares memory with key.
func LockQueueOf(key []byte) []byte {
	if len(key) < len(lockQueueStart) || string(key[:len(lockQueueStart)]) != lockQueueStart {
		return nil
	}
	end := bytes.LastIndex(key, []byte(lockQueueEnd))
	if end < 0 {
		return nil
	}
	return key[:end+len(lockQueueEnd)]
}

// LockLease returns the lease ID with which the value of a key in a lock's queue begins, or 0 if
// the value has none.
func LockLease(value []byte) uint64 {
	const maxDigits = 32 // a value may be large, and an ID has 16 digits
	text, _, _ := bytes.Cut(value[:min(len(value), maxDigits)], []byte(" "))
	if id, err := strconv.ParseUint(string(text), 16, 64); err == nil && id&LeaseBit != 0 {
		return id
	}
	return 0
}
