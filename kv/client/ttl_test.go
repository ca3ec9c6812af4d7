package client_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
)

// These TTLs are so long, and so far apart, that the duration of a test does not matter.
const shortTTL, longTTL = 100 * time.Hour, 1000 * time.Hour

// ttlTest is a client of a real server with four partitions.
type ttlTest struct {
	*testing.T
	c *client.Client
}

func newTTLTest(t *testing.T) ttlTest {
	c, stop := startCluster()
	t.Cleanup(stop)
	return ttlTest{t, c}
}

func (t ttlTest) must(res client.Result, err error) client.Result {
	t.Helper()
	require.NoError(t, err)
	return res
}

// has checks the value of a key, and that its TTL is about ttl. A ttl of 0 means no expiry.
func (t ttlTest) has(key []byte, value string, ttl time.Duration) {
	t.Helper()
	res := t.must(t.c.TTL(t.Context(), key))
	require.True(t, res.Found)
	require.Equal(t, value, string(res.Value))
	require.InDelta(t, float64(ttl), float64(res.TTL), float64(ttl/10))
}

// awaitDeletion waits until the key is gone, however long that takes.
func (t ttlTest) awaitDeletion(key []byte) {
	for t.must(t.c.Get(t.Context(), key)).Found {
		time.Sleep(20 * time.Millisecond)
	}
}

func TestExpireSetsAndRemovesTheTTL(tt *testing.T) {
	t := newTTLTest(tt)
	c, ctx, key := t.c, t.Context(), []byte("k")

	res := t.must(c.Expire(ctx, key, shortTTL))
	require.False(t, res.Found || res.Applied)
	require.False(t, t.must(c.Get(ctx, key)).Found, "Expire does not create the key")

	version := t.must(c.Put(ctx, key, []byte("v"))).Version
	for _, ttl := range []time.Duration{longTTL, shortTTL, 0} {
		res = t.must(c.Expire(ctx, key, ttl))
		require.True(t, res.Found && res.Applied)
		require.Greater(t, res.Version, version)
		version = res.Version
		t.has(key, "v", ttl)
	}
	res = t.must(c.Expire(ctx, key, 0))
	require.True(t, res.Found)
	require.False(t, res.Applied, "there is no TTL to remove")

	_, err := c.Expire(ctx, key, -time.Microsecond)
	require.ErrorIs(t, err, client.ErrInvalid, "a negative TTL is not rounded to no expiry")
	require.Equal(t, version, t.must(c.Get(ctx, key)).Version)

	t.must(c.Expire(ctx, key, time.Microsecond)) // rounded up to 1 ms
	t.awaitDeletion(key)
}

func TestWithKeepTTLPreservesWhatAWriteOtherwiseClears(tt *testing.T) {
	t := newTTLTest(tt)
	c, ctx := t.c, t.Context()
	one, two := []byte("1"), []byte("2")
	type options = []client.Option
	for name, write := range map[string]func(key []byte, opts options) error{
		"put": func(key []byte, opts options) error {
			_, err := c.Put(ctx, key, two, opts...)
			return err
		},
		"compare-and-set": func(key []byte, opts options) error {
			_, err := c.CompareAndSetValue(ctx, key, one, two, opts...)
			return err
		},
		"increment": func(key []byte, opts options) error {
			_, _, err := c.Increment(ctx, key, 1, opts...)
			return err
		},
		"multi-put": func(key []byte, opts options) error {
			_, err := c.MultiPut(ctx, []client.Item{{Kind: client.KindPut, Key: key, Value: two}}, opts...)
			return err
		},
		"batch": func(key []byte, opts options) error {
			items := []client.Item{{Kind: client.KindPut, Key: key, Value: two}}
			for other := range byte(16) { // enough keys to span partitions
				items = append(items, client.Item{Kind: client.KindDelete, Key: []byte{'a' + other}})
			}
			_, err := c.Batch(ctx, items, opts...)
			return err
		},
	} {
		key := []byte(name)
		for want, opts := range map[time.Duration]options{shortTTL: {client.WithKeepTTL()}, 0: nil} {
			t.Log(name, want)
			t.must(c.PutWithTTL(ctx, key, one, shortTTL))
			require.NoError(t, write(key, opts))
			t.has(key, "2", want)
		}
	}

	key := []byte("new")
	t.must(c.Put(ctx, key, one, client.WithKeepTTL()))
	t.has(key, "1", 0)
	t.must(c.PutWithTTL(ctx, key, two, longTTL, client.WithKeepTTL()))
	t.has(key, "2", longTTL) // an explicit TTL wins
}

func TestWithKeepTTLKeepsAKeyAttachedToItsLease(tt *testing.T) {
	t := newTTLTest(tt)
	c, ctx := t.c, t.Context()
	kept, detached := []byte("kept"), []byte("detached")
	lease, err := c.Lease(shortTTL)
	require.NoError(t, err)
	t.must(lease.Put(ctx, kept, []byte("old")))
	t.must(lease.Put(ctx, detached, []byte("old")))
	t.must(c.Put(ctx, kept, []byte("new"), client.WithKeepTTL()))
	t.must(c.Put(ctx, detached, []byte("new")))
	t.has(kept, "new", shortTTL)

	require.NoError(t, lease.Close(ctx))
	t.awaitDeletion(kept)
	t.has(detached, "new", 0)
}

// A transaction reads TTLs through its TxnRun, and preserves them on request.
func TestTransactionsReadAndPreserveTTLs(tt *testing.T) {
	t := newTTLTest(tt)
	c, ctx, key := t.c, t.Context(), []byte("k")
	t.must(c.PutWithTTL(ctx, key, []byte("old"), shortTTL))
	var leaked *client.Tx
	require.NoError(t, c.Txn(ctx, func(tx *client.Tx) error {
		leaked = tx
		ttl, err := tx.TTL(key)
		require.InEpsilon(t, float64(shortTTL), float64(ttl), 0.1)
		tx.PutKeepTTL(key, []byte("new"))
		return err
	}))
	t.has(key, "new", shortTTL)
	_, err := leaked.Get(key)
	require.ErrorContains(t, err, "after its function has returned")
}
