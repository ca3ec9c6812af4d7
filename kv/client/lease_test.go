package client

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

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
