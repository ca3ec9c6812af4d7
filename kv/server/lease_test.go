package server

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
)

// gone waits until a key is deleted.
func (c *cluster) gone(key string) {
	cl := c.connect()
	eventually(c.t, func() bool {
		res, err := cl.Get(c.t.Context(), []byte(key))
		return err == nil && !res.Found
	}, "%s does not expire", key)
}

// Keys in all partitions remain while their lease is renewed, and disappear when it expires. So do
// keys with their own TTL.
func TestKeysExpire(t *testing.T) { inVirtualTime(t, testKeysExpire) }

func testKeysExpire(t *testing.T) {
	c := startCluster(t, 3, withPartitions(4))
	cl, ctx := c.connect(), t.Context()
	_, err := cl.Lease(time.Millisecond)
	require.ErrorContains(t, err, "at least 1s")
	l, err := cl.Lease(time.Minute)
	require.NoError(t, err)
	for i := range 8 {
		res, err := l.Put(ctx, fmt.Appendf(nil, "k%d", i), []byte("v"))
		require.NoError(t, err)
		require.NotZero(t, res.Version)
	}
	_, err = cl.Put(ctx, []byte("k7"), []byte("stays"))
	require.NoError(t, err)
	_, err = cl.PutWithTTL(ctx, []byte("brief"), []byte("v"), time.Second)
	require.NoError(t, err)
	c.gone("brief")
	for i := range 8 {
		res, err := cl.Get(ctx, fmt.Appendf(nil, "k%d", i))
		require.NoError(t, err)
		require.True(t, res.Found)
	}
	require.NoError(t, l.Close(ctx))
	<-l.Lost()
	_, err = l.Put(ctx, []byte("late"), nil)
	require.ErrorIs(t, err, client.ErrLeaseLost)
	for i := range 7 {
		c.gone(fmt.Sprint("k", i))
	}
	res, err := cl.Get(ctx, []byte("k7"))
	require.NoError(t, err)
	require.True(t, res.Found)
}
