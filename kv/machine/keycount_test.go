package machine_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// requireCount checks CountKeys against a view, which finds the keys and their TTLs in another way,
// and against the expected numbers.
func (r *rig) requireCount(keys, expiring int) {
	r.t.Helper()
	want := machine.KeyCount{Owner: r.m.Owner()}
	want.Index, _ = r.m.Applied()
	v, err := r.m.View()
	require.NoError(r.t, err)
	pairs, _, err := v.Scan(&machine.Page{TTLs: true, Limit: 1 << 20, Bytes: 1 << 30})
	require.NoError(r.t, err)
	require.NoError(r.t, v.Close())
	for _, p := range pairs {
		want.Keys++
		want.Bytes += uint64(len(p.Key) + len(p.Value))
		if p.TTL > 0 {
			want.Expiring++
		}
	}
	got, err := machine.CountKeys(r.engine, r.m.Group(), func() bool { return false })
	require.NoError(r.t, err)
	require.Equal(r.t, want, got)
	require.Equal(r.t, []int{keys, expiring}, []int{int(got.Keys), int(got.Expiring)})
}

// Goal: sessions, leases and expiries of overwritten keys are not counted, in the data of every
// feature level with TTLs.
func TestCountKeysCountsOnlyLiveKeys(t *testing.T) {
	for _, level := range []uint64{feature.LevelLeases, feature.LevelTxn, feature.LevelExpiry, feature.MaxLevel} {
		r := newRig(t, tinyLimits()).raised(level, 5)
		r.do(put(r.openSession(), 1, "plain", "value"))
		r.do(apply(0, 0, timed("a", time.Second), timed("b", time.Minute), timed("c", time.Minute), timed("d", time.Minute)))
		r.do(apply(0, 0, onLease(kvop.Put, "b", 0, 0), onLease(kvop.Delete, "d", 0, 0)))
		r.do(apply(0, 0, timed("c", time.Hour), timed("c", 2*time.Hour)))
		r.do(apply(0, 0, onLease(kvop.GrantLease, "e", lease, time.Hour), onLease(kvop.LeasedPut, "e", lease, 0)))
		r.requireCount(5, 3)
		r.pass(5 * time.Second)
		r.requireCount(4, 2)
		r.do(raise(feature.MaxLevel, 5))
		r.reopen(tinyLimits())
		r.requireCount(4, 2)
	}
}

// Goal: no key is lost or counted twice where the pieces of the expiry index meet, and a long count
// can be stopped.
func TestCountKeysMergesALargeExpiryIndex(t *testing.T) {
	r := newRig(t, tinyLimits()).raised(feature.MaxLevel, 5)
	for i := range 2048 {
		key := fmt.Sprint(i)
		r.do(apply(0, 0, timed(key, time.Hour), onLease(kvop.Put, key+"\x00", 0, 0)))
	}
	r.requireCount(4096, 2048)
	r.do(apply(0, 0, timed("last", time.Hour), onLease(kvop.Put, "7", 0, 0), onLease(kvop.Delete, "8", 0, 0)))
	r.requireCount(4096, 2047)
	_, err := machine.CountKeys(r.engine, r.m.Group(), func() bool { return true })
	require.ErrorIs(t, err, machine.ErrCountStopped)
}

// Goal: a Raft snapshot is counted once it is installed, and not while it is staged.
func TestCountKeysFollowsTheCurrentImage(t *testing.T) {
	from, to := source(t), target(t)
	s, id := stage(t, from, to.m)
	to.requireCount(2, 0)
	require.NoError(t, to.m.Install(s, raft.Mark{Index: id.Index, Term: id.Term}))
	to.requireCount(3, 0)
}

// Goal: restored keys are counted with their TTLs.
func TestCountKeysAfterARestore(t *testing.T) {
	r := newRig(t, tinyLimits()).raised(feature.LevelBounds, 5)
	r.do(begin(1, 100))
	expiring := restored(1, "a", "old", 7)
	expiring.Ops[0].TTL = time.Minute
	r.do(expiring)
	r.do(expiring)
	r.do(restored(1, "b", "old", 8))
	r.do(end(1))
	r.requireCount(2, 1)
}
