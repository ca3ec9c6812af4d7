package core

import "github.com/holdfastdb/holdfast/kv/kvop"

// LeaseRecordPrefix begins the keys in which nodes describe the leases of the Store service.
const LeaseRecordPrefix = kvop.LeaseRecordPrefix

// IsLeaseRecord reports whether a key describes a lease of the Store service: LeaseRecordPrefix,
// the lease ID in hexadecimal, and possibly a slash and a suffix. Nodes reject ordinary writes of
// such a key, and a copy of it is useless.
func IsLeaseRecord(key []byte) bool { return kvop.IsLeaseRecord(key) }

// IsLockKey reports whether a key has the form that a Lock uses for a holder or a waiter:
// "lock/{NAME}/", the lease ID in hexadecimal, and possibly the suffix that Layout.Near adds.
// Writing such a key changes its version, and thus the order of the queue.
func IsLockKey(key []byte) bool { return kvop.IsLockKey(key) }
