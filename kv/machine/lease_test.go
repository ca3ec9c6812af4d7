package machine_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

const lease = kvop.LeaseBit | 5

func onLease(kind kvop.Kind, key string, id uint64, ttl time.Duration) kvop.Op {
	return kvop.Op{Kind: kind, Key: []byte(key), Lease: id, TTL: ttl}
}

// pass lets lease time pass in steps of half a second.
func (r *rig) pass(d time.Duration) {
	for ; d > 0; d -= time.Second / 2 {
		r.do(machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(time.Second / 2)})
	}
}

// Goal: MACH-15, a key lasts as long as its lease, and at least its TTL. Method: renew the lease,
// restart, and overwrite one of the keys.
func TestKeysExpireWithTheirLease(t *testing.T) {
	r := newCounters(t)
	require.Equal(t, machine.StatusOK, r.do(apply(0, 0, onLease(kvop.GrantLease, "a", lease, 3*time.Second),
		onLease(kvop.LeasedPut, "a", lease, 0), onLease(kvop.LeasedPut, "b", lease, 0))).Status)
	for range 5 {
		r.pass(3 * time.Second)
		require.True(t, r.get("a").Found)
		require.Equal(t, machine.StatusOK, r.do(apply(0, 0, onLease(kvop.RenewLease, "a", lease, 0))).Status)
		r.reopen(tinyLimits())
	}
	r.do(put(0, 0, "b", "stays"))
	require.True(t, r.m.Leases().Any)
	r.pass(4 * time.Second)
	require.False(t, r.get("a").Found)
	require.True(t, r.get("b").Found)
	require.Equal(t, machine.LeaseState{}, r.m.Leases())
	for _, kind := range []kvop.Kind{kvop.RenewLease, kvop.LeasedPut} {
		res := r.do(apply(0, 0, onLease(kind, "a", lease, 0)))
		require.Equal(t, machine.StatusConditionFailed, res.Status)
		require.True(t, res.Ops[0].CondFailed)
	}
}

// Goal: after a pause of the leader, the lease time advances by at most MaxAdvance.
func TestPausesExpireNoLease(t *testing.T) {
	r := newCounters(t)
	r.do(apply(0, 0, onLease(kvop.LeasedPut, "a", 0, time.Second)))
	r.do(machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(time.Hour)})
	require.True(t, r.get("a").Found)
	r.do(machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(time.Hour)})
	require.False(t, r.get("a").Found)
}

// Goal: one entry deletes a bounded number of keys, and reports that more are overdue.
func TestManyKeysExpireInSteps(t *testing.T) {
	r := newCounters(t)
	r.do(apply(0, 0, onLease(kvop.GrantLease, "a", lease, time.Second)))
	const keys = 2500
	for i := range keys {
		r.do(apply(0, 0, onLease(kvop.LeasedPut, fmt.Sprint(i), []uint64{0, lease}[i%2], []time.Duration{time.Second, 0}[i%2])))
	}
	left := func() int {
		pairs, _, err := r.m.Scan(nil, nil, 1<<20, 1<<30)
		require.NoError(t, err)
		return len(pairs)
	}
	r.pass(2 * time.Second)
	require.Equal(t, keys-1000, left())
	for _, want := range []int{keys - 2000, 0} {
		require.True(t, r.m.Leases().Overdue)
		r.do(machine.Command{Kind: machine.CmdAdvanceLeaseTime})
		require.Equal(t, want, left())
	}
	require.Equal(t, machine.LeaseState{}, r.m.Leases())
	requireIntact(t, r.engine)
}

// Goal: a restored lease lasts as long as the last of its keys, and can be revoked.
func TestRestoredKeysKeepTheirLease(t *testing.T) {
	r := newTxnRig(t)
	r.do(begin(7, 100))
	for i, key := range []string{"a", "b", "c"} {
		c := restored(7, key, "", 1)
		c.Ops[0].Lease, c.Ops[0].TTL = lease, []time.Duration{time.Second, time.Hour, time.Second}[i]
		require.Equal(t, machine.StatusOK, r.do(c).Status)
	}
	r.do(end(7))
	r.reopen(tinyLimits())
	r.pass(3 * time.Second)
	require.True(t, r.get("b").Found)
	r.do(apply(0, 0, onLease(kvop.RevokeLease, "a", lease, 0)))
	r.pass(time.Second)
	for _, key := range []string{"a", "b", "c"} {
		require.False(t, r.get(key).Found, key)
	}
}
