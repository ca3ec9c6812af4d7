package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	testLease = 1<<63 | 7
	testTTL   = 9 * time.Second
)

// heldLease has a key in partition 1, stored at time 1.
func heldLease(t *testing.T, drift int) *Lease {
	l := NewLease(LeaseSpec{ID: testLease, TTL: testTTL, MaxClockDrift: drift})
	require.Equal(t, env.Never, l.Deadline())
	op := l.Store(1, Item{Kind: Put, Key: []byte("k")})
	l.Done(1, op.Tag, &Result{Partition: 1}, nil)
	require.Empty(t, l.Ops(1))
	return l
}

// CORE-23: a renewal counts from when it was sent, not from its response. Here the response takes
// two seconds.
func TestLeaseLastsFromTheSendingOfARenewal(t *testing.T) {
	l := heldLease(t, 0)
	sent := l.Deadline()
	require.Equal(t, 1+3*second, sent)
	ops := l.Ops(sent)
	require.Len(t, ops, 1)
	require.Equal(t, KeepLease, ops[0].Kind)
	l.Done(sent+2*second, ops[0].Tag, &Result{}, nil)
	require.False(t, l.Ended(sent+9*second-1))
	require.True(t, l.Ended(sent+9*second))
}

// CORE-23: a lease that may have expired is never held or renewed again, whether a response arrives
// too late or reports the expiry.
func TestLostLeasesStayLost(t *testing.T) {
	for name, answer := range map[string]struct {
		after env.Instant
		r     *Result
	}{
		"late": {after: 6 * second, r: &Result{}}, "refused": {r: &Result{ConditionFailed: true}},
	} {
		t.Run(name, func(t *testing.T) {
			l := heldLease(t, 0)
			ops := l.Ops(1 + 3*second)
			l.Done(1+3*second+answer.after, ops[0].Tag, answer.r, nil)
			require.True(t, l.Ended(0))
			require.Empty(t, l.Ops(1+4*second))
		})
	}
}

// A failed renewal is retried soon, and the failed condition of an item does not end the lease.
func TestFailuresEndNoLease(t *testing.T) {
	l := heldLease(t, 0)
	at := l.Deadline()
	l.Done(at, l.Ops(at)[0].Tag, nil, &Error{})
	require.Greater(t, l.Deadline(), at)
	require.Less(t, l.Deadline(), at+second)
	l.Done(at, l.Store(at, Item{Kind: PutIfAbsent, Key: []byte("k")}).Tag, &Result{ConditionFailed: true}, nil)
	require.False(t, l.Ended(at))
}

// CORE-23: the cluster never expires a lease before the client gives it up, as long as clock drift
// is within the bound. Here the client's clock is slow and the node's is fast.
func TestLeasesAllowForClocksThatDiffer(t *testing.T) {
	for _, drift := range []int{0, 10_000, 500_000} {
		l := heldLease(t, drift)
		rate := float64(drift) / million
		ends := float64(testTTL) / (1 + rate) // in true time
		require.True(t, l.Ended(1+env.Instant(ends*(1-rate))))
		require.False(t, heldLease(t, drift).Ended(env.Instant(ends*(1-rate)*0.99)))
	}
}

// CORE-23: a write must not begin a part again, which an operator may have revoked.
func TestStoreOnlyRenewsAnExistingPart(t *testing.T) {
	kindIn := func(l *Lease, partition uint64, sharded bool) Kind {
		op := l.Store(2, Item{Kind: Put, Key: []byte("other")})
		op.keepExistingPart(partition, sharded)
		return op.Items[0].Kind
	}
	require.Equal(t, KeepLease, kindIn(heldLease(t, 0), 1, true))
	require.Equal(t, KeepLease, kindIn(heldLease(t, 0), 0, false))
	require.Equal(t, BeginLease, kindIn(heldLease(t, 0), 2, true))
	require.Equal(t, BeginLease, kindIn(NewLease(LeaseSpec{ID: testLease, TTL: testTTL}), 0, false))
}

// CORE-6, CORE-8: a renewal is sent at once, and retried, although the session's window, the active
// operations and the queue are all full.
func TestRenewalsWaitForNoOtherOperation(t *testing.T) {
	s := withSession(t, 1, func(c *Config) { c.MaxOutstanding, c.MaxQueued, c.SessionWindow = 2, 1, 1 })
	l := heldLease(t, 0)
	s.wait(testTTL / renewals)
	for range 4 {
		s.put()
	}
	s.ended(Failed, ReasonOverloaded)
	require.Equal(t, kvpb.OpKind_PUT, s.next().Request.Ops[0].Kind)

	s.submit(l.Ops(s.now)[0])
	s.code(s.next(), kvpb.Code_OUTCOME_UNKNOWN)
	s.wait(20 * time.Millisecond)
	retry := s.next()
	require.Equal(t, kvpb.OpKind_KEEP_LEASE, retry.Request.Ops[0].Kind)
	require.Zero(t, retry.Request.Session)
	s.answer(retry, &kvpb.Response{Code: kvpb.Code_OK, Results: []*kvpb.OpResult{{Applied: true}}})
	require.Equal(t, OK, s.completion().Outcome)
	require.Zero(t, s.c.ops.express)
}
