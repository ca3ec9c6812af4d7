package kvop

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Kind is the type of an operation.
type Kind uint8

const (
	// Put writes Value under Key.
	Put Kind = 1
	// Delete removes Key.
	Delete Kind = 2
	// Get reads Key. In a write command it sees the earlier operations of that command.
	Get Kind = 3
	// Restore writes Value under Key with Version, and with a TTL if it has one. It only occurs in
	// the commands of a restore, and has no condition.
	Restore Kind = 4
	// Increment adds Delta to the decimal integer under Key. A missing key counts as 0. The command
	// fails if the value is not an integer, or if the sum overflows 64 bits.
	Increment Kind = 5
	// LeasedPut is a Put whose key expires with Lease or, if Lease is 0, after TTL. The command
	// fails if the lease does not exist.
	LeasedPut Kind = 6
	// GrantLease creates Lease with TTL, or renews it. For this and the other lease operations, Key
	// only selects the partition.
	GrantLease Kind = 7
	// RenewLease renews Lease. The command fails if the lease does not exist.
	RenewLease Kind = 8
	// RevokeLease ends Lease if it exists. The keys of the lease are deleted soon afterwards.
	RevokeLease Kind = 9
	// Expire makes Key expire after TTL, or never if TTL is 0. It writes the value again, so the
	// key gets a new version. It does nothing if the key is missing, if Op.If does not hold, or if
	// there is no TTL to remove.
	Expire Kind = 10
	// CheckRange is a condition on the keys of one partition from Key up to RangeArgs.To. The
	// command fails unless they and their versions have the expected digest before the command.
	CheckRange Kind = 11
	// DeleteRange deletes the keys of one partition from Key up to RangeArgs.To, except for those
	// that IsReserved. It is the only operation of its command, which fails if the keys are too many.
	DeleteRange Kind = 12
)

// Permission is the set of permissions that an operation requires on its key.
type Permission uint8

// An operation whose result reveals something about the previous value requires Read. Delete is the
// exception: it requires only Write, although it reveals whether the key existed.
const (
	Read Permission = 1 << iota
	Write
)

// effect says what an operation does to its key.
type effect uint8

const (
	readsKey effect = iota + 1
	writesKey
	// ignoresKey is the effect of lease operations.
	ignoresKey
	// readsRange reads all keys of a range, which only begins at the operation's key.
	readsRange
	// writesRange may change all keys of such a range.
	writesRange
)

// traits is one row of the table of operations.
type traits struct {
	name       string
	effect     effect
	permission Permission
	// level is the feature level that introduced the operation.
	level uint64
	// wire is the kind on the wire. wireExpiry is the wire kind of the variant with Op.Expiry. Both
	// are unspecified if there is no such kind.
	wire, wireExpiry kvpb.OpKind
	// usesValue and usesLease are set if Op.Value and Op.Lease are arguments of the operation.
	usesValue, usesLease bool
	// check validates the arguments other than the key, the value and the condition, such as the
	// TTL and the lease. It is nil if there is nothing to validate. It takes a copy, because a
	// pointer would move every checked operation to the heap.
	check func(Op) error
}

var table = [...]traits{
	Put: {
		name: "put", effect: writesKey, permission: Write, level: feature.LevelFirst,
		wire: kvpb.OpKind_PUT, wireExpiry: kvpb.OpKind_PUT_KEEP_TTL, usesValue: true,
	},
	Delete: {
		name: "delete", effect: writesKey, permission: Write, level: feature.LevelFirst,
		wire: kvpb.OpKind_ERASE,
	},
	Get: {
		name: "get", effect: readsKey, permission: Read, level: feature.LevelFirst,
		wire: kvpb.OpKind_GET, wireExpiry: kvpb.OpKind_GET_TTL,
	},
	Restore: {
		name: "restore", effect: writesKey, permission: Write, level: feature.LevelRestore,
		usesValue: true, check: checkRestore,
	},
	Increment: {
		name: "increment", effect: writesKey, permission: Read | Write, level: feature.LevelLeases,
		wire: kvpb.OpKind_INCREMENT, wireExpiry: kvpb.OpKind_INCREMENT_KEEP_TTL,
	},
	LeasedPut: {
		name: "put with a TTL or lease", effect: writesKey, permission: Write, level: feature.LevelLeases,
		wire: kvpb.OpKind_LEASED_PUT, usesValue: true, usesLease: true, check: checkLeasedPut,
	},
	GrantLease: {
		name: "lease grant", effect: ignoresKey, permission: Read | Write, level: feature.LevelLeases,
		wire: kvpb.OpKind_LEASE, usesLease: true, check: checkNewLease,
	},
	RenewLease: {
		name: "lease renewal", effect: ignoresKey, permission: Read | Write, level: feature.LevelLeases,
		wire: kvpb.OpKind_KEEP_LEASE, usesLease: true, check: checkExistingLease,
	},
	RevokeLease: {
		name: "lease revocation", effect: ignoresKey, permission: Read | Write, level: feature.LevelLeases,
		wire: kvpb.OpKind_END_LEASE, usesLease: true, check: checkExistingLease,
	},
	Expire: {
		name: "expire", effect: writesKey, permission: Read | Write, level: feature.LevelExpiry,
		wire: kvpb.OpKind_EXPIRE, check: checkExpire,
	},
	CheckRange: {
		name: "range check", effect: readsRange, permission: Read, level: feature.LevelBounds,
		wire: kvpb.OpKind_CHECK_RANGE,
	},
	DeleteRange: {
		name: "range delete", effect: writesRange, permission: Read | Write, level: feature.LevelDeletion,
		wire: kvpb.OpKind_DELETE_RANGE,
	},
}

// traits returns the row of a kind, or an empty row if the kind is unknown.
func (k Kind) traits() *traits {
	if int(k) >= len(table) {
		return &table[0]
	}
	return &table[k]
}

// Valid reports whether k is a known kind.
func (k Kind) Valid() bool { return k.traits().effect != 0 }

// String returns the name of the kind.
func (k Kind) String() string {
	if !k.Valid() {
		return fmt.Sprintf("operation %d", uint8(k))
	}
	return k.traits().name
}

// ReadOnly reports whether the operation only reads its key or its range.
func (k Kind) ReadOnly() bool {
	return k.traits().effect == readsKey || k.traits().effect == readsRange
}

// Writes reports whether the operation may change its key.
func (k Kind) Writes() bool { return k.traits().effect == writesKey }

// UsesKey reports whether the operation reads or writes just its key. Lease operations and
// operations on ranges do not.
func (k Kind) UsesKey() bool { return k.traits().effect == readsKey || k.Writes() }

// UsesRange reports whether the operation applies to a range, of which its key is only the start.
func (k Kind) UsesRange() bool {
	return k.traits().effect == readsRange || k.traits().effect == writesRange
}

// UsesValue reports whether Op.Value is an argument of the operation.
func (k Kind) UsesValue() bool { return k.traits().usesValue }

// UsesLease reports whether Op.Lease is an argument of the operation.
func (k Kind) UsesLease() bool { return k.traits().usesLease }

// SupportsExpiry reports whether the operation has a variant with Op.Expiry.
func (k Kind) SupportsExpiry() bool { return k.traits().wireExpiry != kvpb.OpKind_OP_UNSPECIFIED }

// Permission returns the permissions that the operation requires on its key or its range. A
// condition or a lease requires Read in addition.
func (k Kind) Permission() Permission { return k.traits().permission }
