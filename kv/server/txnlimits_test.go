package server

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
)

func numberedKeys(prefix string, n int) (keys [][]byte) {
	for i := range n {
		keys = append(keys, []byte(prefix+strconv.Itoa(i)))
	}
	return keys
}

// The keys that a transaction reads, and its conditions, do not count against its 128 writes.
func TestTransactionsReadMoreKeysThanTheyMayWrite(t *testing.T) {
	t.Parallel()
	for _, partitions := range []int{0, 1, 4} {
		t.Run(fmt.Sprint(partitions, " partitions"), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1)
			c.tune = func(cfg *Config) { cfg.Partitions = partitions }
			c.start(1, true)
			c.awaitLevel()
			cl := c.client(client.Config{RequestTimeout: hang})
			ctx, cancel := context.WithTimeout(t.Context(), hang)
			defer cancel()

			read, attempts := numberedKeys("read", 1024), 0
			// transact changes the last key that it has read during the first attempt.
			transact := func(writes int) error {
				attempts = 0
				return cl.Txn(ctx, func(tx *client.Tx) error {
					require.NoError(t, tx.PrefetchWithTTL(read))
					if attempts++; attempts == 1 {
						_, err := cl.Put(ctx, read[len(read)-1], []byte("changed"))
						require.NoError(t, err)
					}
					for _, key := range numberedKeys("required", 128) {
						require.NoError(t, tx.Require(client.Item{Kind: client.KindRequireAbsent, Key: key}))
					}
					for _, key := range read[:writes] {
						tx.Delete(key)
					}
					return nil
				})
			}
			for _, writes := range []int{0, 128} {
				require.NoError(t, transact(writes))
				require.Greater(t, attempts, 1)
			}
			err := transact(129)
			require.ErrorIs(t, err, client.ErrInvalid)
			require.ErrorContains(t, err, "128 writes")

			get := []client.Item{{Kind: client.KindGet, Key: read[len(read)-1]}}
			res, err := cl.Batch(ctx, slices.Repeat(get, 2048))
			require.NoError(t, err)
			require.Equal(t, "changed", string(res.Items[2047].Value))
			_, err = cl.Batch(ctx, slices.Repeat(get, 2049))
			require.ErrorIs(t, err, client.ErrInvalid)
		})
	}
}

// A large batch of gets falls back to key locks if its keys keep changing, even within one group.
func TestLargeReadsOfOneGroupAreAtomic(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.start(1, true)
	c.awaitLevel()
	cl := c.client(client.Config{RequestTimeout: hang})
	key := []byte("counter")
	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for ctx.Err() == nil {
			_, _, _ = cl.Increment(ctx, key, 1) // it only fails at the end of the test
		}
	}()
	defer func() { stop(); <-stopped }()
	for range 20 {
		res, err := cl.Batch(ctx, slices.Repeat([]client.Item{{Kind: client.KindGet, Key: key}}, 1000))
		require.NoError(t, err)
		require.Equal(t, res.Items[0].Version, res.Items[999].Version)
	}
}
