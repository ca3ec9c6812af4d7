package server

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/node"
)

// putItems returns a put of an empty value for each key.
func putItems(keys [][]byte) []client.Item {
	items := make([]client.Item, len(keys))
	for i, key := range keys {
		items[i] = client.Item{Kind: client.KindPut, Key: key}
	}
	return items
}

func putNumbered(t *testing.T, cl *client.Client, prefix string, n int) {
	for keys := range slices.Chunk(numberedKeys(prefix, n), 1000) {
		_, err := cl.MultiPut(t.Context(), putItems(keys))
		require.NoError(t, err)
	}
}

func countKeys(t *testing.T, cl *client.Client, prefix string) int {
	res, err := cl.List(t.Context(), client.ListSpec{Prefix: []byte(prefix), CountOnly: true})
	require.NoError(t, err)
	return res.Count
}

// requireAtomicDelete deletes the n keys with a prefix, while lists must see all of them or none,
// and a watch must get one event for each.
func requireAtomicDelete(t *testing.T, cl *client.Client, prefix string, n int) {
	putNumbered(t, cl, prefix, n)
	var running sync.WaitGroup
	defer running.Wait()
	var deleted map[string]bool
	for changes, err := range cl.Watch(t.Context(), client.WatchSpec{Prefix: []byte(prefix)}) {
		require.NoError(t, err)
		if changes.Synced && deleted == nil {
			deleted = map[string]bool{}
			running.Go(func() {
				if got, err := cl.DeleteRange(t.Context(), client.ListSpec{Prefix: []byte(prefix)}); got != n || err != nil {
					t.Errorf("deleted %d keys: %v", got, err)
				}
			})
			for left := n; left > 0 && !t.Failed(); {
				left = countKeys(t, cl, prefix)
				require.Contains(t, []int{0, n}, left)
			}
		}
		for _, e := range changes.Events {
			if e.Kind != client.EventDelete || deleted[string(e.Key)] {
				require.Failf(t, "unexpected event", "%+v", e)
			}
			deleted[string(e.Key)] = true
		}
		if len(deleted) == n || t.Failed() {
			return
		}
	}
}

func TestRangesAreDeletedAtomically(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	for name, layout := range listLayouts {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startCluster(t, 3, layout)
			cl := c.patientClient()
			c.awaitLevel()
			requireAtomicDelete(t, cl, "k", 1500)
			requireAtomicDelete(t, cl, "{tag}", 300)
		})
	}
}

// The changes of this delete are larger than the history that watches keep in memory.
func TestAHundredThousandKeysAreDeletedAtomically(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, testAHundredThousandKeysAreDeletedAtomically)
}

func testAHundredThousandKeysAreDeletedAtomically(t *testing.T) {
	c, _ := storeCluster(t, 1, func(cfg *Config) { cfg.Partitions = 2 })
	keys := 100_000
	if race.Enabled { // Pebble then records a stack trace for each read.
		keys = 5_000
	}
	requireAtomicDelete(t, c.patientClient(), "k", keys)
}

// The limit applies to all partitions together. No way of deleting all keys ends a lease or a lock.
func TestLargeRangesAreOnlyDeletedInSteps(t *testing.T) {
	inVirtualTime(t, testLargeRangesAreOnlyDeletedInSteps)
}

func testLargeRangesAreOnlyDeletedInSteps(t *testing.T) {
	const limit = 200
	for _, level := range []uint64{feature.LevelBounds, feature.LevelDeletion} {
		c, via := storeCluster(t, 1, func(cfg *Config) {
			cfg.RedisAddress, cfg.RedisTimeout, cfg.Tuning.MaxLevel = "127.0.0.1:0", hang, level
			cfg.Tuning.Node = func(cfg *node.Config, _ *node.Deps) { cfg.Tuning.Txn.DeletedKeys = limit }
		})
		cl, s, ctx := c.patientClient(), via[1], t.Context()
		must(cl.Lock(ctx, "job", client.LockOptions{TTL: time.Hour}))
		s.grant(hourMs)
		reserved := countKeys(t, cl, "")
		for _, n := range []int{3, limit} {
			putNumbered(t, cl, "k", n)
			require.Equal(t, n, must(cl.DeleteRange(ctx, client.ListSpec{})))
		}
		putNumbered(t, cl, "k", limit+1)
		if level == feature.LevelDeletion {
			_, err := cl.DeleteRange(ctx, client.ListSpec{})
			require.ErrorIs(t, err, client.ErrRangeTooLarge)
			require.ErrorIs(t, err, client.ErrInvalid)
			_, err = s.DeleteRange(ctx, &storepb.DeleteRangeRequest{AllKeys: true})
			require.Equal(t, codes.FailedPrecondition, status.Code(err))
			require.ErrorContains(t, err, "in_steps")
		}
		require.EqualValues(t, limit+1, must(s.DeleteRange(ctx, &storepb.DeleteRangeRequest{AllKeys: true, InSteps: true})).Deleted)
		putNumbered(t, cl, "k", limit+1)
		c.redis(1).converse("FLUSHDB => OK")
		require.Equal(t, reserved, countKeys(t, cl, ""))
	}
}

// TPC-9: a range delete gets its turn, although transactions hold key locks in its range all the
// time, and they get theirs.
func TestABusyRangeIsDeleted(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, testABusyRangeIsDeleted)
}

func testABusyRangeIsDeleted(t *testing.T) {
	c := startCluster(t, 3, listLayouts["key tags"])
	cl := c.patientClient()
	c.awaitLevel()
	ctx, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer func() { stop(); writers.Wait() }()
	const width = 12
	for w := range 8 {
		items := putItems(slices.Concat(numberedKeys(fmt.Sprintf("k%d/", w), width), numberedKeys(fmt.Sprintf("{tag}%d/", w), width)))
		writers.Go(func() {
			for ctx.Err() == nil {
				_, _ = cl.Batch(ctx, items) // it only fails at the end of the test
			}
		})
	}
	for _, prefix := range []string{"k", "{tag}"} {
		for rounds := 0; rounds < 3; {
			n, err := cl.DeleteRange(ctx, client.ListSpec{Prefix: []byte(prefix)})
			require.NoError(t, err)
			require.Zero(t, n%width)
			rounds += min(n, 1)
		}
	}
}
