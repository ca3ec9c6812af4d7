package kvop

import (
	"errors"
	"fmt"
	"time"
)

const (
	// MaxTTL is the longest TTL of a key. A deadline is the sum of a TTL and the lease time, in
	// nanoseconds, so this leaves room for 92 years of lease time.
	MaxTTL = 200 * year
	// MaxLeaseTTL is the longest TTL of a lease.
	MaxLeaseTTL = 10 * year
	// MaxPortableTTL is the longest TTL of a key that all feature levels support.
	MaxPortableTTL = 10 * year
	year           = 365 * 24 * time.Hour

	// LeaseBit is set in the ID of every lease. The other bits are random.
	LeaseBit = 1 << 63
	// MaxLeaseUser is the maximum length of Op.User in bytes.
	MaxLeaseUser = 128
)

// Limits are the maximum sizes of keys and values in bytes.
type Limits struct{ MaxKey, MaxValue int }

var (
	errEmptyKey       = errors.New("the key is empty: keys have at least 1 byte")
	errCondVersion    = errors.New("the expected version must be at least 1; to require a missing key, use put-if-absent (the condition ABSENT)")
	errRestoreVersion = errors.New("a restored key needs a version of at least 1")
	errLeaseID        = errors.New("the ID of a lease must be a random number whose highest bit is set")
	errTTLWithLease   = errors.New("ttl_ms cannot be set on an operation that uses an existing lease")
	errOwnExpiry      = errors.New("an operation that preserves or reads the TTL of a key cannot have a TTL or lease of its own")
	errExpireLease    = errors.New("EXPIRE cannot attach a key to a lease: write the key with the lease instead")
)

// Check returns an error that explains why the operation is invalid, or nil (KVOP-2).
func (op *Op) Check(limits Limits) error {
	if op.Kind.UsesRange() {
		return op.checkRange(limits)
	}
	if err := op.CheckKeyAndValue(limits); err != nil {
		return err
	}
	switch row := op.Kind.traits(); {
	case !op.Kind.Valid():
		return fmt.Errorf("unknown operation kind %d", op.Kind)
	case op.Expiry && (op.TTL != 0 || op.Lease != 0):
		return errOwnExpiry
	case row.check != nil:
		return row.check(*op)
	}
	return nil
}

// CheckKeyAndValue is the part of Check that applies to every kind: it validates the key, the value
// and the condition.
func (op *Op) CheckKeyAndValue(limits Limits) error {
	switch {
	case len(op.Key) == 0:
		return errEmptyKey
	case len(op.Key) > limits.MaxKey:
		return fmt.Errorf("the key has %d bytes, the limit is %d", len(op.Key), limits.MaxKey)
	case len(op.Value) > limits.MaxValue:
		return fmt.Errorf("the value has %d bytes, the limit is %d: split it over several keys", len(op.Value), limits.MaxValue)
	case len(op.CondValue) > limits.MaxValue:
		return fmt.Errorf("the expected value has %d bytes, the limit is %d", len(op.CondValue), limits.MaxValue)
	case op.Cond == CondVersion && op.CondVersion == 0:
		return errCondVersion
	}
	return nil
}

// checkTTL requires a positive TTL. Its error uses milliseconds, as the wire interface does.
func checkTTL(ttl, limit time.Duration) error {
	if ttl <= 0 || ttl > limit {
		return fmt.Errorf("the TTL must be between 1 and %d ms, got %d", limit.Milliseconds(), ttl.Milliseconds())
	}
	return nil
}

// checkOptionalTTL also accepts 0, which means that the key does not expire.
func checkOptionalTTL(ttl time.Duration) error {
	if ttl == 0 {
		return nil
	}
	return checkTTL(ttl, MaxTTL)
}

func checkRestore(op Op) error {
	if op.Version == 0 {
		return errRestoreVersion
	}
	return checkOptionalTTL(op.TTL)
}

func checkLeasedPut(op Op) error {
	if op.Lease == 0 {
		return checkTTL(op.TTL, MaxTTL)
	}
	return checkExistingLease(op)
}

func checkNewLease(op Op) error {
	switch err := checkTTL(op.TTL, MaxLeaseTTL); {
	case err != nil:
		return err
	case op.Lease < LeaseBit:
		return errLeaseID
	case len(op.User) > MaxLeaseUser:
		return fmt.Errorf("the name of the user has %d bytes, the limit is %d", len(op.User), MaxLeaseUser)
	}
	return nil
}

func checkExistingLease(op Op) error {
	switch {
	case op.TTL != 0:
		return errTTLWithLease
	case op.Lease < LeaseBit:
		return errLeaseID
	}
	return nil
}

func checkExpire(op Op) error {
	if op.Lease != 0 {
		return errExpireLease
	}
	return checkOptionalTTL(op.TTL)
}
