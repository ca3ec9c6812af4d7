package machine_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

func leaseOf(user string, id uint64) kvop.Op {
	op := onLease(kvop.GrantLease, "k", kvop.LeaseBit|id, kvop.MaxLeaseTTL)
	op.User = []byte(user)
	return op
}

// Goal: MACH-20, a user who takes all the leases that it can get leaves room for others, also after
// a restart, and can still renew its own. Revoked leases count no longer.
func TestNoUserTakesAllLeases(t *testing.T) {
	limits := machine.DefaultLimits()
	r := newRig(t, limits).raised(feature.LevelExpiry, 5)
	require.Equal(t, machine.StatusInvalid, r.do(apply(0, 0, leaseOf("greedy", 1))).Status, "older replicas cannot decode a user")
	r.do(raise(feature.LevelBounds, 5))
	taken := uint64(0)
	for {
		ops := make([]kvop.Op, limits.MaxOps)
		for i := range ops {
			ops[i] = leaseOf("greedy", taken+uint64(i))
		}
		if r.do(apply(0, 0, ops...)).Status != machine.StatusOK {
			break
		}
		taken += uint64(len(ops))
	}
	require.EqualValues(t, 1<<16, taken)
	r.reopen(limits)
	status := func(op kvop.Op) machine.Status { return r.do(apply(0, 0, op)).Status }
	require.Equal(t, machine.StatusConditionFailed, status(leaseOf("greedy", taken)))
	require.Equal(t, machine.StatusOK, status(leaseOf("greedy", 0)))
	require.Equal(t, machine.StatusOK, status(leaseOf("modest", taken+1)))
	for id := range uint64(2) {
		status(onLease(kvop.RevokeLease, "k", kvop.LeaseBit|id, 0))
	}
	r.pass(time.Second)
	require.Equal(t, machine.StatusOK, status(leaseOf("greedy", taken)))
}

// Goal: the list has the leases that have not expired, in pages, with their users and first keys.
func TestLeasesAreListed(t *testing.T) {
	r := newTxnRig(t)
	first := leaseOf("ann", 1)
	first.TTL = 10 * time.Second
	r.do(apply(0, 0, first, leaseOf("", 2), leaseOf("bob", 3), leaseOf("bob", 4)))
	r.do(apply(0, 0, onLease(kvop.LeasedPut, "b", kvop.LeaseBit|2, 0), onLease(kvop.LeasedPut, "a", kvop.LeaseBit|2, 0)))
	r.do(apply(0, 0, leaseOf("other", 4))) // a renewal does not change the user
	r.pass(3 * time.Second)
	r.do(apply(0, 0, onLease(kvop.RevokeLease, "k", kvop.LeaseBit|3, 0)))
	r.reopen(tinyLimits())
	requireIntact(t, r.engine)

	page, more, err := r.m.ListLeases(0, 2)
	require.NoError(t, err)
	require.True(t, more)
	require.Equal(t, []machine.LeaseInfo{
		{ID: kvop.LeaseBit | 1, TTL: 10 * time.Second, Remaining: 7 * time.Second, User: "ann"},
		{ID: kvop.LeaseBit | 2, TTL: kvop.MaxLeaseTTL, Remaining: kvop.MaxLeaseTTL - 3*time.Second, Key: []byte("a")},
	}, page)
	page, more, err = r.m.ListLeases(page[1].ID, 2)
	require.NoError(t, err)
	require.False(t, more)
	require.Len(t, page, 1)
	require.Equal(t, "bob", page[0].User)
}
