package core

import "bytes"

// LeaseRecordPrefix begins the keys in which nodes describe the leases of the Store service.
const LeaseRecordPrefix = "_holdfast/lease/"

// IsLeaseRecord reports whether a key describes a lease of the Store service: LeaseRecordPrefix and
// the lease ID in hexadecimal. Deleting such a key ends the lease, and a copy of it is useless.
func IsLeaseRecord(key []byte) bool {
	id, found := bytes.CutPrefix(key, []byte(LeaseRecordPrefix))
	return found && isLeaseID(id)
}

func isLeaseID(id []byte) bool { return len(id) == 16 && len(bytes.Trim(id, "0123456789abcdef")) == 0 }
