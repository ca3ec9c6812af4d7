package client

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// A lease that cannot be renewed is lost according to the client's clock, and stores no more keys.
// Closing the client loses the lease too. Method: a server that falls silent.
func TestLeasesAreLostWithoutResponses(t *testing.T) {
	var silent atomic.Bool
	store := newFakeStore()
	c := open(t, Config{}, serve(t, 1, "", func(req *kvpb.Request) *kvpb.Response {
		if silent.Load() {
			return nil
		}
		return store.execute(req)
	}))
	ctx := patient(t)
	hold := func() *Lease {
		for {
			l, err := c.Lease(minTTL)
			require.NoError(t, err)
			if _, err = l.Put(ctx, []byte("k"), []byte("v")); err == nil {
				return l
			}
			require.ErrorIs(t, err, ErrLeaseLost, "on a slow machine a second may be too short")
		}
	}
	l := hold()
	silent.Store(true)
	<-l.Lost()
	_, err := l.Put(ctx, []byte("late"), nil)
	require.ErrorIs(t, err, ErrLeaseLost)
	silent.Store(false)
	l = hold()
	require.NoError(t, c.Close())
	<-l.Lost()
	_, err = l.Put(ctx, []byte("late"), nil)
	require.ErrorIs(t, err, ErrLeaseLost)
	_, err = c.Lock(ctx, "job", LockOptions{})
	require.ErrorIs(t, err, ErrClosed)
	require.NotContains(t, store.data, "late")
}

// Renewals reach a node that has stopped reading the stream of the other requests. Method: the
// server's handler blocks on a put until it has seen a renewal.
func TestRenewalsPassABlockedStream(t *testing.T) {
	var blocked atomic.Bool
	store, renewed, ctx := newFakeStore(), make(chan struct{}, 1), patient(t)
	c := open(t, Config{AttemptTimeout: time.Hour}, serve(t, 1, "", func(req *kvpb.Request) *kvpb.Response {
		switch {
		case mayOvertake(req) && blocked.Load():
			sleep.Wake(renewed)
		case len(req.Ops) == 1 && string(req.Ops[0].Key) == "bulk":
			blocked.Store(true)
			select {
			case <-renewed:
			case <-ctx.Done():
			}
		}
		return store.execute(req)
	}))
	// An hour is never over, so the test does not depend on the speed of the machine. The renewal
	// is taken from a lease whose clock the test controls.
	l := core.NewLease(core.LeaseSpec{ID: kvop.LeaseBit, TTL: time.Hour})
	l.Done(1, l.Store(1, Item{Kind: KindPut, Key: []byte("k")}).Tag, &Result{}, nil)
	bulk := make(chan error, 1)
	go func() {
		_, err := c.Put(ctx, []byte("bulk"), nil)
		bulk <- err
	}()
	require.Eventually(t, blocked.Load, 8*time.Minute, time.Millisecond)
	_, err := c.Do(ctx, l.Ops(l.Deadline())[0])
	require.NoError(t, err)
	require.NoError(t, <-bulk)
}
