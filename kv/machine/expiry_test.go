package machine_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

func (r *rig) ttl(t *testing.T, key string) time.Duration {
	left, err := r.m.TTL([]byte(key))
	require.NoError(t, err)
	return left
}

func keeping(key string) kvop.Op {
	return kvop.Op{Kind: kvop.Put, Key: []byte(key), Value: []byte("kept"), Expiry: true}
}

func timed(key string, ttl time.Duration) kvop.Op {
	return onLease(kvop.LeasedPut, key, 0, ttl)
}

// Goal: MACH-18 holds although all writes of a command have the same version. Method: write each
// key twice.
func TestTheLastWriteOfACommandDecidesTheExpiry(t *testing.T) {
	r := newTxnRig(t)
	r.do(apply(0, 0, timed("a", time.Second), onLease(kvop.Put, "a", 0, 0)))
	r.do(apply(0, 0, timed("b", time.Second), timed("b", time.Minute)))
	r.do(apply(0, 0, timed("c", time.Second), keeping("c")))
	r.pass(5 * time.Second)
	require.True(t, r.get("a").Found)
	require.Equal(t, 55*time.Second, r.ttl(t, "b"))
	require.False(t, r.get("c").Found)
}

// Goal: keys that were written below LevelExpiry keep their TTLs, and expired keys leave no records
// behind.
func TestOlderKeysReportAndKeepTheirTTL(t *testing.T) {
	r := newCounters(t)
	r.do(apply(0, 0, timed("a", 9*time.Second), timed("b", 2*time.Second)))
	r.do(apply(0, 0, timed("a", 3*time.Second), onLease(kvop.Put, "b", 0, 0)))
	r.do(apply(0, 0, onLease(kvop.GrantLease, "c", lease, 4*time.Second), onLease(kvop.LeasedPut, "c", lease, 0)))
	require.Equal(t, machine.StatusInvalid, r.do(apply(0, 0, keeping("a"))).Status)

	r.do(raise(feature.LevelExpiry, 5))
	r.reopen(tinyLimits())
	r.do(apply(0, 0, keeping("a"), keeping("b"), keeping("c")))
	for key, want := range map[string]time.Duration{"a": 3 * time.Second, "b": 0, "c": 4 * time.Second} {
		require.Equal(t, want, r.ttl(t, key), key)
	}
	requireIntact(t, r.engine)

	r.pass(10 * time.Second)
	require.False(t, r.get("a").Found || r.get("c").Found)
	require.NoError(t, r.engine.Scan([]byte{0}, []byte{0xff}, func(key, _ []byte) bool {
		require.NotContains(t, []byte{0x08, 0x09}, key[8])
		return true
	}))
}

// Goal: a prepared transaction preserves, sets and changes TTLs, including a TTL that runs out
// while its key is locked.
func TestPreparedTransactionsCarryTTLs(t *testing.T) {
	r := newTxnRig(t)
	r.do(apply(0, 0, timed("a", time.Second)))
	r.do(put(0, 0, "c", "value"))
	expire := onLease(kvop.Expire, "c", 0, time.Hour)
	p := r.do(prepare(1, 1, keeping("a"), timed("b", time.Minute), expire))
	require.Equal(t, machine.StatusOK, p.Status)
	require.Nil(t, p.Changes, "nothing has changed yet")
	require.Equal(t, machine.StatusBlocked, r.do(apply(0, 0, expire)).Status)
	r.pass(3 * time.Second)
	r.reopen(tinyLimits())
	require.Len(t, *r.do(commitPrepared(p.Index)).Changes, 3)
	r.pass(time.Second)
	require.False(t, r.get("a").Found)
	require.Equal(t, time.Minute-time.Second, r.ttl(t, "b"))
	require.Equal(t, time.Hour-time.Second, r.ttl(t, "c"))
	require.Equal(t, "value", string(r.get("c").Value))
}
