package machine_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

type remaining struct {
	ttl    time.Duration
	leased bool
}

// remainingIn reads a view in pages of two keys.
func remainingIn(t *testing.T, v *machine.View, page machine.Page) map[string]remaining {
	all := map[string]remaining{}
	page.Limit, page.Bytes, page.TTLs = 2, 1<<20, true
	for {
		pairs, more, err := v.Scan(&page)
		require.NoError(t, err)
		for _, p := range pairs {
			all[string(p.Key)], page.From = remaining{p.TTL, p.Lease != 0}, p.Key
		}
		if !more {
			return all
		}
	}
}

// Goal: a view reports the TTLs that keys had when it was taken, at each level with TTLs, in both
// directions, and also for keys whose values it omits.
func TestAViewReportsTTLs(t *testing.T) {
	for _, level := range []uint64{feature.LevelLeases, feature.LevelTxn, feature.LevelExpiry, feature.MaxLevel} {
		r := newRig(t, tinyLimits()).raised(level, 5)
		r.do(apply(0, 0, timed("a", time.Minute), timed("b", time.Minute), timed("c", time.Minute), timed("d", time.Minute)))
		r.do(apply(0, 0, onLease(kvop.Put, "b", 0, 0), timed("c", time.Hour), onLease(kvop.Delete, "d", 0, 0)))
		r.do(apply(0, 0, onLease(kvop.GrantLease, "e", lease, 9*time.Second), onLease(kvop.LeasedPut, "e", lease, 0)))
		r.do(apply(0, 0, onLease(kvop.GrantLease, "f", lease+1, time.Hour), onLease(kvop.LeasedPut, "f", lease+1, 0)))
		r.pass(2 * time.Second)
		r.do(apply(0, 0, onLease(kvop.RevokeLease, "f", lease+1, 0), onLease(kvop.Put, "g", 0, 0)))
		v, err := r.m.View()
		require.NoError(t, err)
		r.do(apply(0, 0, onLease(kvop.RenewLease, "e", lease, 0), timed("g", time.Hour)))
		r.pass(3 * time.Second)

		want := map[string]remaining{
			"a": {ttl: 58 * time.Second}, "b": {}, "c": {ttl: time.Hour - 2*time.Second},
			"e": {7 * time.Second, true}, "f": {time.Millisecond, true}, "g": {},
		}
		for _, page := range []machine.Page{{}, {Backward: true}, {Since: v.Newest()}} {
			require.Equal(t, want, remainingIn(t, v, page), "level %d, %+v", level, page)
		}
		require.NoError(t, v.Close())
	}
}

// Goal: a restored key expires after its TTL, which a repeated command does not extend.
func TestARestoredKeyExpires(t *testing.T) {
	r := newRig(t, tinyLimits())
	expiring := restored(1, "a", "old", 7)
	expiring.Ops[0].TTL = 5 * time.Second
	r.do(raise(feature.LevelExpiry, 5))
	r.do(begin(1, 100))
	require.Equal(t, machine.StatusInvalid, r.do(expiring).Status, "older replicas cannot decode it")
	r.do(raise(feature.LevelBounds, 5))
	require.Equal(t, machine.StatusOK, r.do(expiring).Status)
	r.do(restored(1, "b", "old", 8))
	r.pass(2 * time.Second)
	require.Equal(t, machine.StatusOK, r.do(expiring).Status)
	expiring.Ops[0].TTL = kvop.MaxTTL + 1
	require.Equal(t, machine.StatusInvalid, r.do(expiring).Status)
	require.True(t, r.m.Restoring())
	r.do(end(1))
	require.False(t, r.m.Restoring())

	r.reopen(tinyLimits())
	requireIntact(t, r.engine)
	require.EqualValues(t, 7, r.get("a").Version)
	require.Equal(t, 3*time.Second, r.ttl(t, "a"))
	r.pass(3 * time.Second)
	require.True(t, r.get("a").Found)
	r.pass(machine.MaxAdvance)
	require.False(t, r.get("a").Found)
	require.True(t, r.get("b").Found)
}
