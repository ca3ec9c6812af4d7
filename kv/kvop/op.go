package kvop

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
)

// Op is one operation of a command, which is the payload of a log entry (machine.Command). Any
// operation may have a condition, which is evaluated against the state before the command.
type Op struct {
	Kind Kind
	Cond CondKind
	// Expiry makes a Put or an Increment preserve the key's TTL or lease, and makes a Get return
	// the remaining TTL.
	Expiry bool
	// If restricts the keys that Expire changes.
	If  ExpireIf
	Key []byte
	// Value is the value that Put, LeasedPut and Restore write. It may be empty.
	Value []byte
	// Version is the version that Restore gives the key.
	Version uint64
	// Delta is the amount that Increment adds.
	Delta int64
	// Lease is the ID of the lease that LeasedPut, Restore and the lease operations use.
	Lease uint64
	// TTL is an argument of LeasedPut, GrantLease, Expire and Restore.
	TTL time.Duration
	// User is the user whose quota a lease created by GrantLease counts against.
	User []byte
	// CondVersion and CondValue are the arguments of the conditions with the same names.
	CondVersion uint64
	CondValue   []byte
	// RangeArgs is set for CheckRange and DeleteRange.
	RangeArgs *RangeArgs
}

// HasUser reports whether the operation creates a lease on behalf of a user.
func (op *Op) HasUser() bool { return op.Kind == GrantLease && len(op.User) > 0 }

// RestoresTTL reports whether the operation restores a key that expires.
func (op *Op) RestoresTTL() bool { return op.Kind == Restore && op.TTL != 0 }

// RestoresLease reports whether the operation restores a key together with its lease.
func (op *Op) RestoresLease() bool { return op.RestoresTTL() && op.Lease != 0 }

// HasLongTTL reports whether the operation gives a key a TTL beyond MaxPortableTTL.
func (op *Op) HasLongTTL() bool {
	return op.TTL > MaxPortableTTL && (op.Kind == LeasedPut || op.Kind == Expire)
}

// Level returns the lowest feature level that supports the operation with its arguments.
func (op *Op) Level() uint64 {
	switch {
	case op.RestoresLease():
		return feature.LevelDeletion
	case op.HasUser(), op.RestoresTTL(), op.HasLongTTL():
		return feature.LevelBounds
	case op.Expiry:
		return feature.LevelExpiry
	}
	return op.Kind.traits().level
}

// CondKind is the type of a condition on a key. The numbers are part of the log format.
type CondKind uint8

const (
	// CondNone is the absence of a condition.
	CondNone CondKind = 0
	// CondAbsent requires that the key does not exist.
	CondAbsent CondKind = 1
	// CondExists requires that the key exists.
	CondExists CondKind = 2
	// CondVersion requires that the key's version is Op.CondVersion, which is not 0.
	CondVersion CondKind = 3
	// CondValue requires that the key's value equals Op.CondValue.
	CondValue CondKind = 4
)

// Valid reports whether c is a known condition.
func (c CondKind) Valid() bool {
	switch c {
	case CondNone, CondAbsent, CondExists, CondVersion, CondValue:
		return true
	}
	return false
}

// ConditionHolds reports whether the operation's condition holds for a key in the given state.
func (op *Op) ConditionHolds(found bool, version uint64, value []byte) bool {
	switch op.Cond {
	case CondAbsent:
		return !found
	case CondExists:
		return found
	case CondVersion:
		return found && version == op.CondVersion
	case CondValue:
		return found && string(value) == string(op.CondValue)
	}
	return true
}

// ExpireIf restricts the keys that Expire changes. Every condition that is set must hold.
type ExpireIf uint8

const (
	// IfNoTTL requires that the key does not expire.
	IfNoTTL ExpireIf = 1 << iota
	// IfTTL requires that the key expires.
	IfTTL
	// IfLonger requires that the new TTL is longer than the remaining one.
	IfLonger
	// IfShorter requires that the new TTL is shorter than the remaining one.
	IfShorter

	// AllExpireIfs is the union of all conditions.
	AllExpireIfs = IfNoTTL | IfTTL | IfLonger | IfShorter
)

// Holds reports whether a key with the remaining TTL left may get the new ttl. For both, 0 means
// that the key does not expire, which is longer than any TTL.
func (c ExpireIf) Holds(left, ttl time.Duration) bool {
	is := IfTTL
	if left == 0 {
		is = IfNoTTL
	}
	switch {
	case left == ttl:
	case ttl == 0 || left != 0 && ttl > left:
		is |= IfLonger
	default:
		is |= IfShorter
	}
	return c&^is == 0
}
