package kvop

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// LeaseRecordPrefix begins the keys in which nodes describe the leases of the Store service. The
// lease ID follows in hexadecimal. That key is the lease's record. With a slash and a suffix, it is
// the lease's claim to a place in the queue of a lock.
const LeaseRecordPrefix = "_holdfast/lease/"

// leaseDigits is the length of a lease ID in a key.
const leaseDigits = 16

// IsReserved reports whether a key is one of the store's own records of leases and locks. Whatever
// deletes or copies keys in bulk must skip these keys: deleting one could give a lock a second
// holder, and so could a copy in another cluster.
func IsReserved(key []byte) bool { return IsLeaseRecord(key) || IsLockKey(key) }

// IsLeaseRecord reports whether a key is the record or a claim of a lease of the Store service.
func IsLeaseRecord(key []byte) bool {
	_, _, ok := parseLeaseRecord(key)
	return ok
}

func parseLeaseRecord(key []byte) (lease uint64, isClaim, ok bool) {
	rest, found := bytes.CutPrefix(key, []byte(LeaseRecordPrefix))
	if !found {
		return 0, false, false
	}
	id, _, isClaim := bytes.Cut(rest, []byte("/"))
	lease, ok = parseLeaseID(id)
	return lease, isClaim, ok
}

// IsLockKey reports whether a key has the form that locks use for a holder or a waiter:
// "lock/{NAME}/", the lease ID in hexadecimal, and possibly a dot and a suffix.
func IsLockKey(key []byte) bool {
	_, ok := parseLockKey(key)
	return ok
}

func parseLockKey(key []byte) (lease uint64, ok bool) {
	queue := LockQueueOf(key)
	if len(queue) <= len(lockQueueStart)+len(lockQueueEnd) {
		return 0, false
	}
	id, suffix, hasSuffix := bytes.Cut(key[len(queue):], []byte("."))
	if hasSuffix && (len(suffix) == 0 || len(bytes.Trim(suffix, "0123456789abcdefghijklmnopqrstuvwxyz")) > 0) {
		return 0, false
	}
	return parseLeaseID(id)
}

func parseLeaseID(text []byte) (id uint64, ok bool) {
	if len(text) != leaseDigits || len(bytes.Trim(text, "0123456789abcdef")) > 0 {
		return 0, false
	}
	id, err := strconv.ParseUint(string(text), 16, 64)
	return id, err == nil
}

// CheckRecordWrites rejects a request that would damage the record or a claim of a lease. The Store
// service of every release writes a record only together with a grant or a revocation of its lease,
// or conditionally and under that lease. It writes a claim only together with the lease's key in a
// queue. No other request may write them.
//
// This guards against accidents, such as a program that rewrites all keys. Permissions guard
// against malice.
func CheckRecordWrites(ops []*kvpb.Op) error {
	for _, op := range ops {
		lease, isClaim, isRecord := parseLeaseRecord(op.Key)
		kind, _ := KindOf(op.Kind)
		if !isRecord || !kind.Writes() || op.Lease == lease && op.Cond == kvpb.Condition_VERSION_IS {
			continue
		}
		if !maintainsLease(ops, lease, isClaim) {
			return fmt.Errorf("the key %.100q is the store's own record of a lease, and cannot be written or deleted: "+
				"leave it out, or end the lease with `holdfast lease revoke %016x`", op.Key, lease)
		}
	}
	return nil
}

func maintainsLease(ops []*kvpb.Op, lease uint64, isClaim bool) bool {
	for _, op := range ops {
		if (op.Kind == kvpb.OpKind_LEASE || op.Kind == kvpb.OpKind_END_LEASE) && op.Lease == lease {
			return true
		}
		if id, ok := parseLockKey(op.Key); isClaim && ok && id == lease {
			return true
		}
	}
	return false
}
