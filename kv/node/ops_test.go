package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func incrementing(key string, delta int64) *kvpb.Request {
	return writing(&kvpb.Op{Kind: kvpb.OpKind_INCREMENT, Key: []byte(key), Delta: delta})
}

// Goal: increments need their feature level, return the sum, and report a value that is not
// an integer.
func TestIncrementReturnsTheSum(t *testing.T) {
	rejected := newRig(t, 1).lead().call(incrementing("n", 1))
	require.Equal(t, kvpb.Code_INVALID, rejected.code())
	require.Contains(t, rejected.responses[0].Message, "an increment needs feature level 4, and the cluster has 1: run `holdfast cluster upgrade`")
	require.Equal(t, kvpb.Reason_FEATURE_LEVEL_TOO_LOW, rejected.responses[0].Reason)

	r := leaderAt(t, feature.MaxLevel)
	require.Equal(t, "5", string(r.do(incrementing("n", 5)).Results[0].Value))
	require.Equal(t, "2", string(r.do(incrementing("n", -3)).Results[0].Value))
	r.do(putting("n", "many"))
	resp := r.do(incrementing("n", 1))
	require.Equal(t, kvpb.Code_CONDITION_FAILED, resp.Code)
	require.Equal(t, `the value of key "n" is not a decimal integer: "many"`, resp.Message)
	r.do(putting("n", "9223372036854775807"))
	require.Equal(t, `incrementing key "n", whose value is 9223372036854775807, would overflow 64 bits`, r.do(incrementing("n", 1)).Message)
}

// Goal: keys that expire need their feature level, the node explains an invalid lease, and a lease
// ages as fast as the leader's clock runs (REP-20). Method: follow a lease from its grant until it
// expires.
func TestKeysExpireWithTheirLease(t *testing.T) {
	const id = kvop.LeaseBit | 7
	leased := func(kind kvpb.OpKind, lease, ttl uint64) *kvpb.Request {
		return writing(&kvpb.Op{Kind: kind, Key: []byte("k"), Lease: lease, TtlMs: ttl})
	}
	put, begin, keep, end := kvpb.OpKind_LEASED_PUT, kvpb.OpKind_LEASE, kvpb.OpKind_KEEP_LEASE, kvpb.OpKind_END_LEASE
	rejected := newRig(t, 1).lead().call(leased(put, 0, 1000))
	require.Contains(t, rejected.responses[0].Message, "a TTL or lease needs feature level 4")

	r := leaderAt(t, feature.MaxLevel)
	require.Contains(t, r.expect(kvpb.Code_INVALID, leased(put, 0, 0)).Message, "got 0")
	require.Contains(t, r.expect(kvpb.Code_INVALID, leased(begin, id, 1<<62)).Message, "the TTL must be between 1 and")
	require.Contains(t, r.expect(kvpb.Code_INVALID, leased(put, id, 5)).Message, "uses an existing lease")
	require.Contains(t, r.expect(kvpb.Code_INVALID, leased(keep, 7, 0)).Message, "highest bit")
	require.Equal(t, "the lease has expired or was revoked", r.expect(kvpb.Code_CONDITION_FAILED, leased(put, id, 0)).Message)
	conditional := leased(put, id, 0)
	conditional.Ops[0].Cond = kvpb.Condition_ABSENT
	require.Equal(t, "the lease has expired or was revoked", r.expect(kvpb.Code_CONDITION_FAILED, conditional).Message)
	r.expect(kvpb.Code_OK, leased(begin, id, 2000))
	r.expect(kvpb.Code_OK, leased(put, id, 0))
	require.Empty(t, r.expect(kvpb.Code_CONDITION_FAILED, conditional).Message, "the condition is the reason")
	pass := func(d time.Duration) {
		for until := r.now.Add(d); r.now < until; {
			r.tickAfter(100 * time.Millisecond)
		}
	}
	there := func() bool { return r.do(reading("k")).Results[0].Found }
	for range 4 {
		pass(1900 * time.Millisecond)
		require.True(t, there())
		r.expect(kvpb.Code_OK, leased(keep, id, 0))
	}
	pass(4 * time.Second)
	require.False(t, there())
	r.expect(kvpb.Code_CONDITION_FAILED, leased(keep, id, 0))
	r.expect(kvpb.Code_OK, leased(end, id, 0))
}
