package kvop_test

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

var limits = kvop.Limits{MaxKey: 4, MaxValue: 8}

const lease = kvop.LeaseBit | 7

// Goal: KVOP-1, each wire kind has a row, and the row states the released behaviour. Method: an
// independent list, which must cover the whole enumeration of the wire interface.
func TestEachWireKindHasItsRow(t *testing.T) {
	const readWrite = kvop.Read | kvop.Write
	type row struct {
		logNumber        uint8
		writes, readOnly bool
		permission       kvop.Permission
		level            uint64
	}
	rows := map[kvpb.OpKind]row{
		kvpb.OpKind_PUT:                {1, true, false, kvop.Write, 1},
		kvpb.OpKind_ERASE:              {2, true, false, kvop.Write, 1},
		kvpb.OpKind_GET:                {3, false, true, kvop.Read, 1},
		kvpb.OpKind_INCREMENT:          {5, true, false, readWrite, 4},
		kvpb.OpKind_LEASED_PUT:         {6, true, false, kvop.Write, 4},
		kvpb.OpKind_LEASE:              {7, false, false, readWrite, 4},
		kvpb.OpKind_KEEP_LEASE:         {8, false, false, readWrite, 4},
		kvpb.OpKind_END_LEASE:          {9, false, false, readWrite, 4},
		kvpb.OpKind_PUT_KEEP_TTL:       {1, true, false, kvop.Write, 6},
		kvpb.OpKind_INCREMENT_KEEP_TTL: {5, true, false, readWrite, 6},
		kvpb.OpKind_GET_TTL:            {3, false, true, kvop.Read, 6},
		kvpb.OpKind_EXPIRE:             {10, true, false, readWrite, 6},
		kvpb.OpKind_CHECK_RANGE:        {11, false, true, kvop.Read, 7},
		kvpb.OpKind_DELETE_RANGE:       {12, false, false, readWrite, 8},
	}
	require.Len(t, rows, len(kvpb.OpKind_name)-1, "add the new kind to the table of operations, and to this list")
	for wire, want := range rows {
		op := kvop.FromWire(&kvpb.Op{Kind: wire})
		k := op.Kind
		require.Equal(t, want, row{uint8(k), k.Writes(), k.ReadOnly(), k.Permission(), op.Level()}, wire)
		require.Equal(t, wire, k.Wire(op.Expiry))
	}
}

// Goal: unknown kinds are reported as such, and have no effect and no permission.
func TestUnknownKindsAreInvalid(t *testing.T) {
	for _, wire := range []kvpb.OpKind{0, -1, kvpb.OpKind(len(kvpb.OpKind_name)), 257, math.MaxInt32} {
		kind, _ := kvop.KindOf(wire)
		require.False(t, kind.Valid(), wire)
		require.ErrorContains(t, kvop.CheckWire(&kvpb.Op{Kind: wire, Key: []byte("k")}, limits), "unknown operation kind")
	}
	for _, kind := range []kvop.Kind{0, 15, 255} {
		require.False(t, kind.Valid() || kind.UsesKey() || kind.UsesLease() || kind.Permission() != 0, kind)
	}
}

// Goal: KVOP-2, the boundaries of validation stay where released versions have them. Method: for
// each rule, a request just inside it and a request just outside it.
func TestValidationKeepsItsBoundaries(t *testing.T) {
	maxMs := uint64(kvop.MaxTTL / time.Millisecond)
	const wraps = 1<<58 + 5 // converted to nanoseconds, this overflows to 5 ms
	for _, c := range []struct {
		op   *kvpb.Op
		want string
	}{
		{&kvpb.Op{Kind: kvpb.OpKind_PUT, Key: []byte("1234"), Value: []byte("12345678")}, ""},
		{&kvpb.Op{Kind: kvpb.OpKind_PUT, Key: []byte{}}, "the key is empty"},
		{&kvpb.Op{Kind: kvpb.OpKind_PUT, Key: []byte("12345")}, "the key has 5 bytes, the limit is 4"},
		{&kvpb.Op{Kind: kvpb.OpKind_PUT, Value: []byte("123456789")}, "the value has 9 bytes, the limit is 8"},
		{&kvpb.Op{Kind: kvpb.OpKind_PUT, CondValue: []byte("123456789")}, "the expected value has 9 bytes"},
		{&kvpb.Op{Kind: kvpb.OpKind_PUT, Cond: kvpb.Condition_VERSION_IS}, "must be at least 1"},
		{&kvpb.Op{Kind: kvpb.OpKind_PUT, Cond: 4}, "unknown condition 4"},
		{&kvpb.Op{Kind: kvpb.OpKind_PUT, Cond: -1}, "unknown condition -1"},
		{&kvpb.Op{Kind: kvpb.OpKind_PUT, TtlMs: math.MaxUint64, Lease: 1, ExpireIf: 99}, ""}, // arguments of other kinds
		{&kvpb.Op{Kind: kvpb.OpKind_LEASED_PUT, TtlMs: maxMs}, ""},
		{&kvpb.Op{Kind: kvpb.OpKind_LEASED_PUT, TtlMs: maxMs + 1}, "the TTL must be between 1 and"},
		{&kvpb.Op{Kind: kvpb.OpKind_LEASED_PUT, TtlMs: wraps}, "the TTL must be between 1 and"},
		{&kvpb.Op{Kind: kvpb.OpKind_LEASED_PUT}, "the TTL must be between 1 and"},
		{&kvpb.Op{Kind: kvpb.OpKind_LEASED_PUT, Lease: lease}, ""},
		{&kvpb.Op{Kind: kvpb.OpKind_LEASED_PUT, Lease: lease, TtlMs: 1}, "an existing lease"},
		{&kvpb.Op{Kind: kvpb.OpKind_LEASED_PUT, Lease: 7}, "highest bit"},
		{&kvpb.Op{Kind: kvpb.OpKind_LEASE, Lease: lease, TtlMs: 1}, ""},
		{&kvpb.Op{Kind: kvpb.OpKind_LEASE, Lease: lease}, "the TTL must be between 1 and"},
		{&kvpb.Op{Kind: kvpb.OpKind_LEASE, TtlMs: 1}, "highest bit"},
		{&kvpb.Op{Kind: kvpb.OpKind_KEEP_LEASE, Lease: lease}, ""},
		{&kvpb.Op{Kind: kvpb.OpKind_KEEP_LEASE, Lease: lease, TtlMs: 1}, "an existing lease"},
		{&kvpb.Op{Kind: kvpb.OpKind_END_LEASE}, "highest bit"},
		{&kvpb.Op{Kind: kvpb.OpKind_PUT_KEEP_TTL}, ""},
		{&kvpb.Op{Kind: kvpb.OpKind_PUT_KEEP_TTL, TtlMs: 1}, "of its own"},
		{&kvpb.Op{Kind: kvpb.OpKind_PUT_KEEP_TTL, TtlMs: 1 << 58}, "the TTL must be"},
		{&kvpb.Op{Kind: kvpb.OpKind_GET_TTL, Lease: lease}, "of its own"},
		{&kvpb.Op{Kind: kvpb.OpKind_EXPIRE}, ""},
		{&kvpb.Op{Kind: kvpb.OpKind_EXPIRE, TtlMs: maxMs, ExpireIf: 15}, ""},
		{&kvpb.Op{Kind: kvpb.OpKind_EXPIRE, TtlMs: wraps}, "the TTL must be"},
		{&kvpb.Op{Kind: kvpb.OpKind_EXPIRE, ExpireIf: 256}, "expire_if must be between 0 and 15"},
		{&kvpb.Op{Kind: kvpb.OpKind_EXPIRE, Lease: lease}, "cannot attach a key to a lease"},
		{&kvpb.Op{Kind: kvpb.OpKind_DELETE_RANGE}, ""},
		{&kvpb.Op{Kind: kvpb.OpKind_DELETE_RANGE, RangeEnd: []byte("k")}, "the range is empty"},
		{&kvpb.Op{Kind: kvpb.OpKind_DELETE_RANGE, Cond: kvpb.Condition_ABSENT}, "cannot have"},
		{&kvpb.Op{Kind: kvpb.OpKind_DELETE_RANGE, RangeDigests: []*kvpb.RangeDigest{{}}}, "cannot have"},
		{&kvpb.Op{Kind: kvpb.OpKind_CHECK_RANGE, Key: []byte{}}, ""},
		{&kvpb.Op{Kind: kvpb.OpKind_CHECK_RANGE, RangeEnd: []byte("k234\x00")}, ""},
		{&kvpb.Op{Kind: kvpb.OpKind_CHECK_RANGE, RangeEnd: []byte("k23456")}, "has 6 bytes"},
		{&kvpb.Op{Kind: kvpb.OpKind_CHECK_RANGE, RangeEnd: []byte("k")}, "the range is empty"},
		{&kvpb.Op{Kind: kvpb.OpKind_CHECK_RANGE, Cond: kvpb.Condition_ABSENT}, "cannot have"},
		{&kvpb.Op{Kind: kvpb.OpKind_CHECK_RANGE, Lease: lease}, "cannot have"},
		{&kvpb.Op{Kind: kvpb.OpKind_CHECK_RANGE, RangeDigests: []*kvpb.RangeDigest{{Partition: 1}, {Partition: 2, Count: 100_000}}}, ""},
		{&kvpb.Op{Kind: kvpb.OpKind_CHECK_RANGE, RangeDigests: []*kvpb.RangeDigest{{Partition: 1}, {Partition: 2, Count: 100_001}}}, "the limit is 100000"},
		{&kvpb.Op{Kind: kvpb.OpKind_CHECK_RANGE, RangeDigests: []*kvpb.RangeDigest{{Partition: 1}, {Partition: 1}}}, "ascending order"},
		{&kvpb.Op{Kind: kvpb.OpKind_CHECK_RANGE, RangeDigests: []*kvpb.RangeDigest{nil}}, "ascending order"},
	} {
		if c.op.Key == nil {
			c.op.Key = []byte("k")
		}
		if err := kvop.CheckWire(c.op, limits); c.want == "" {
			require.NoError(t, err, c.op)
		} else {
			require.ErrorContains(t, err, c.want, c.op)
		}
	}
	require.Error(t, kvop.CheckWire(nil, limits))
}

// Goal: KVOP-2, the arguments that only exist in the log are validated, and raise the feature
// level.
func TestArgumentsOfLoggedOperations(t *testing.T) {
	restore := kvop.Op{Kind: kvop.Restore, Key: []byte("k")}
	require.ErrorContains(t, restore.Check(limits), "needs a version")
	restore.Version = 1
	require.NoError(t, restore.Check(limits))
	require.EqualValues(t, feature.LevelRestore, restore.Level())
	restore.TTL = kvop.MaxTTL
	require.NoError(t, restore.Check(limits))
	require.EqualValues(t, feature.LevelBounds, restore.Level())
	for _, restore.TTL = range []time.Duration{-1, kvop.MaxTTL + 1} {
		require.Error(t, restore.Check(limits))
	}

	grant := kvop.Op{Kind: kvop.GrantLease, Key: []byte("k"), Lease: lease, TTL: 1, User: []byte(strings.Repeat("u", kvop.MaxLeaseUser))}
	require.NoError(t, grant.Check(limits))
	require.EqualValues(t, feature.LevelBounds, grant.Level())
	grant.User = append(grant.User, 'u')
	require.ErrorContains(t, grant.Check(limits), "the name of the user")
}

// Goal: validating a request costs no allocation, because every put and get passes through it.
func TestValidationDoesNotAllocate(t *testing.T) {
	for _, w := range []*kvpb.Op{{Kind: kvpb.OpKind_PUT, Key: []byte("k")}, {Kind: kvpb.OpKind_LEASED_PUT, Key: []byte("k"), TtlMs: 1}} {
		require.Zero(t, testing.AllocsPerRun(10, func() {
			if kvop.CheckWire(w, limits) != nil {
				t.Fail()
			}
		}))
	}
}

// Goal: a digest is what kvpb.RangeDigest tells clients in other languages to compute.
func TestADigestIsTheSumOfTheHashesOfKeysAndVersions(t *testing.T) {
	var d kvop.Digest
	d.Add([]byte("b"), 0x0102)
	d.Add([]byte("a"), 7)
	sum := xxhash.Sum64String("a\x07\x00\x00\x00\x00\x00\x00\x00") + xxhash.Sum64String("b\x02\x01\x00\x00\x00\x00\x00\x00")
	require.Equal(t, kvop.Digest{Count: 2, Sum: sum}, d)
}
