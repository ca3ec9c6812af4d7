package server

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

func numberedKeys(prefix string, n int) (keys [][]byte) {
	for i := range n {
		keys = append(keys, []byte(prefix+strconv.Itoa(i)))
	}
	return keys
}

// The keys that a transaction reads, and its conditions, do not count against its 1,024 writes.
func TestTransactionsReadMoreKeysThanTheyMayWrite(t *testing.T) {
	t.Parallel()
	forPartitions(t, []int{0, 1, 4}, func(t *testing.T, partitions int) {
		c := startCluster(t, 1, withPartitions(partitions))
		c.awaitLevel()
		cl := c.patientClient()
		ctx, cancel := context.WithTimeout(t.Context(), hang)
		defer cancel()

		read, attempts := numberedKeys("read", 1024), 0
		// transact changes the last key that it has read during the first attempt.
		transact := func(writes int) error {
			attempts = 0
			return cl.Txn(ctx, func(tx *client.Tx) error {
				require.NoError(t, tx.PrefetchWithTTL(read))
				attempts++
				if attempts == 1 {
					_, err := cl.Put(ctx, read[len(read)-1], []byte("changed"))
					require.NoError(t, err)
				}
				for _, key := range numberedKeys("required", 1024) {
					require.NoError(t, tx.Require(client.Item{Kind: client.KindRequireAbsent, Key: key}))
				}
				for _, key := range numberedKeys("read", writes) {
					tx.Delete(key)
				}
				return nil
			})
		}
		for _, writes := range []int{0, 1024} {
			require.NoError(t, transact(writes))
			require.Greater(t, attempts, 1)
		}
		err := transact(1025)
		require.ErrorIs(t, err, client.ErrInvalid)
		require.ErrorContains(t, err, "1024 writes")

		get := []client.Item{{Kind: client.KindGet, Key: read[len(read)-1]}}
		res, err := cl.Batch(ctx, slices.Repeat(get, 4096))
		require.NoError(t, err)
		require.Equal(t, "changed", string(res.Items[4095].Value))
		_, err = cl.Batch(ctx, slices.Repeat(get, 4097))
		require.ErrorIs(t, err, client.ErrInvalid)
	})
}

// A large batch of gets falls back to key locks if its keys keep changing, even within one group.
func TestLargeReadsOfOneGroupAreAtomic(t *testing.T) {
	inVirtualTime(t, testLargeReadsOfOneGroupAreAtomic)
}

func testLargeReadsOfOneGroupAreAtomic(t *testing.T) {
	c := startCluster(t, 1, nil)
	c.awaitLevel()
	cl := c.patientClient()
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

// A transaction has 1,024 writes through every API. At level 7 it has 128, and the commands that
// need not be atomic still work.
func TestLargeTransactionsNeedTheirFeatureLevel(t *testing.T) {
	inVirtualTime(t, testLargeTransactionsNeedTheirFeatureLevel)
}

func testLargeTransactionsNeedTheirFeatureLevel(t *testing.T) {
	for _, level := range []uint64{feature.LevelBounds, feature.LevelDeletion} {
		c := startCluster(t, 1, func(cfg *Config) {
			cfg.Partitions, cfg.RedisAddress, cfg.RedisTimeout, cfg.unaryTimeout, cfg.Tuning.MaxLevel = 4, "127.0.0.1:0", hang, hang, level
		})
		cl, r := c.patientClient(), c.redis(1)
		var items []client.Item
		txn, multi := &storepb.TxnRequest{}, []string{"MULTI"}
		for _, key := range numberedKeys("k", 1024) {
			items = append(items, client.Item{Kind: client.KindPut, Key: key})
			txn.Conditions = append(txn.Conditions, &storepb.Condition{Key: key, Expect: &storepb.Condition_Absent{Absent: true}})
			txn.Operations = append(txn.Operations, putOp(string(key), "v", ""))
			multi = append(multi, "SET "+string(key)+" w", "PEXPIRE "+string(key)+" 100000000")
		}
		stored, storeErr := storepb.NewStoreClient(dialNode(t, c.servers[1].Addr(), nil)).Txn(t.Context(), txn)
		_, batchErr := cl.Batch(t.Context(), items)
		replies := r.do(append(multi, "EXEC")...)
		if exec := replies[len(replies)-1]; level == feature.LevelDeletion {
			require.NoError(t, storeErr)
			require.True(t, stored.Succeeded)
			require.NoError(t, batchErr)
			require.Equal(t, "["+strings.Repeat("OK 1 ", 1023)+"OK 1]", exec)
		} else {
			const why = "more than 128 writes needs feature level 8"
			require.ErrorContains(t, storeErr, why)
			require.ErrorContains(t, batchErr, why)
			require.Contains(t, exec, why)
		}
		must(cl.MultiPut(t.Context(), items))
		require.Equal(t, []string{"OK", "1024"}, r.do("MSET"+numberedWords(1024, " m%d v"), "DEL"+numberedWords(1024, " m%d")))
	}
}
