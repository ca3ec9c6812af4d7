package machine_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// Goal: MACH-15, a TTL keeps the margin of the level at which it began, and below LevelBounds every
// advance deletes keys, as it does in released programs.
func TestUpgradeShortensNoTTL(t *testing.T) {
	r := newCounters(t)
	r.do(apply(0, 0, timed("older", time.Millisecond)))
	r.do(*machine.AdvanceCommand(time.Second, 0))
	r.do(apply(0, 0, timed("old", time.Millisecond)))
	r.do(*machine.AdvanceCommand(time.Millisecond, 0))
	require.False(t, r.get("older").Found)

	r.do(raise(feature.LevelBounds, 9))
	r.do(apply(0, 0, timed("new", time.Millisecond)))
	r.do(*machine.AdvanceCommand(machine.LeaseResolution, 10))
	r.do(*machine.AdvanceCommand(time.Millisecond, 0))
	require.True(t, r.get("new").Found)
	r.do(*machine.AdvanceCommand(0, 10))
	require.False(t, r.get("new").Found)
	require.True(t, r.get("old").Found)
}

// Goal: the next expiry is known through grants, renewals, revocations, sweeps and restarts.
func TestNextExpiryIsTheEarliestDeadline(t *testing.T) {
	r, rng := newCounters(t), rand.New(rand.NewPCG(3, 4))
	r.do(raise(feature.LevelBounds, 9))
	for range 1000 {
		id, ttl := kvop.LeaseBit|rng.Uint64N(30), time.Duration(1+rng.IntN(3000))*time.Millisecond
		switch n := rng.IntN(40); {
		case n < 20:
			r.do(apply(0, 0, onLease(kvop.GrantLease, "k", id, ttl)))
		case n < 28:
			r.do(apply(0, 0, onLease(kvop.RenewLease, "k", id, 0)))
		case n < 30:
			r.do(apply(0, 0, onLease(kvop.RevokeLease, "k", id, 0)))
		case n < 32:
			r.do(apply(0, 0, timed("k", ttl)))
		case n < 39:
			r.do(*machine.AdvanceCommand(ttl/10, n%3))
		default:
			r.reopen(tinyLimits())
		}
		want, err := r.m.MeasureNextExpiry()
		require.NoError(t, err)
		if r.m.Leases().Overdue { // the leader sweeps again in any case
			require.LessOrEqual(t, r.m.NextExpiry(), want)
		} else {
			require.Equal(t, want, r.m.NextExpiry())
		}
	}
}

// Goal: sweeps that continue where the last one stopped delete every key, including one that is
// rewritten with its TTL meanwhile.
func TestInterruptedSweepsMissNoKey(t *testing.T) {
	limits := tinyLimits()
	limits.MaxSweep = 2
	r := newRig(t, limits).raised(feature.LevelBounds, 9)
	for _, id := range []uint64{0, lease} {
		r.do(apply(0, 0, onLease(kvop.GrantLease, "k", lease, time.Second)))
		for i := range 7 {
			r.do(apply(0, 0, onLease(kvop.LeasedPut, fmt.Sprint(i), id, map[uint64]time.Duration{0: time.Second}[id])))
		}
		r.pass(time.Second)
		for i := 0; r.m.Leases().Any; i++ {
			require.Less(t, i, 10)
			r.pass(time.Second / 2)
			if r.get("5").Found {
				r.do(apply(0, 0, keeping("5")))
			}
		}
		pairs, _, err := r.m.Scan(nil, nil, 100, 1<<20)
		require.NoError(t, err)
		require.Empty(t, pairs)
	}
}

// Goal: a sweep that skips a locked key and deletes later ones comes back to the locked key.
func TestSweepsReturnToLockedKeys(t *testing.T) {
	r := newTxnRig(t)
	r.do(apply(0, 0, timed("a", time.Second), timed("b", time.Second)))
	p := r.do(prepare(1, 1, opGet("a")))
	r.pass(3 * time.Second)
	require.True(t, r.get("a").Found)
	require.False(t, r.get("b").Found)
	r.do(commitPrepared(p.Index))
	r.pass(time.Second / 2)
	require.False(t, r.get("a").Found)
}
