package server

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
)

// A cluster snapshot is a point-in-time view of all partitions, in both scan directions, while
// writes continue. Method: each writer writes rounds, key after key. At any instant the rounds of
// its keys descend, by at most one in total; any other order is a state that never existed.
func TestSnapshotsAreOneMoment(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	forPartitions(t, []int{0, 8}, func(t *testing.T, partitions int) {
		c := startCluster(t, 3, withPartitions(partitions))
		c.awaitLevel()
		cl := c.connect()
		const writers, keys = 4, 12
		ctx, stop := context.WithCancel(t.Context())
		var writing sync.WaitGroup
		defer writing.Wait()
		defer stop()
		put := func(w, round int) error {
			for k := range keys {
				if _, err := cl.Put(t.Context(), fmt.Appendf(nil, "w%d-%02d", w, k), fmt.Append(nil, round+1e6)); err != nil {
					return err
				}
			}
			return nil
		}
		for w := range writers {
			require.NoError(t, put(w, 0))
			writing.Go(func() {
				for round := 1; ctx.Err() == nil && put(w, round) == nil; round++ {
				}
			})
		}
		snapshots := 20
		if race.Enabled {
			snapshots = 6
		}
		for i := range snapshots {
			s, err := cl.Snapshot(t.Context())
			require.NoError(t, err)
			require.Len(t, s.Parts(), max(1, partitions))
			var names []string
			var rounds []int
			for pair, err := range s.Scan(t.Context(), []byte("w"), i%2 == 1) {
				require.NoError(t, err)
				var round int
				_, err = fmt.Sscan(string(pair.Value), &round)
				require.NoError(t, err)
				names, rounds = append(names, string(pair.Key)), append(rounds, round)
			}
			if i%2 == 1 {
				slices.Reverse(names)
				slices.Reverse(rounds)
			}
			require.Len(t, names, writers*keys)
			require.True(t, slices.IsSorted(names))
			for of := range slices.Chunk(rounds, keys) {
				require.True(t, slices.IsSortedFunc(of, func(a, b int) int { return b - a }), of)
				require.LessOrEqual(t, of[0]-of[keys-1], 1, of)
			}
			require.NoError(t, s.Close())
		}
	})
}

// A cluster snapshot does not change, reports what has changed since another snapshot, and reports
// when it is gone.
func TestSnapshotsStay(t *testing.T) { inVirtualTime(t, testSnapshotsStay) }

func testSnapshotsStay(t *testing.T) {
	c := startCluster(t, 3, withPartitions(4))
	cl := c.connect()
	key := func(i int) []byte { return fmt.Appendf(nil, "%05d", i) }
	put := func(from, to int, value string) {
		var items []client.Item
		for i := from; i < to; i++ {
			items = append(items, client.Item{Kind: client.KindPut, Key: key(i), Value: []byte(value)})
		}
		for chunk := range slices.Chunk(items, 500) {
			_, err := cl.Do(t.Context(), client.Op{Kind: client.KindMultiPut, Items: chunk})
			require.NoError(t, err)
		}
	}
	put(0, 3000, "old")
	s, err := cl.Snapshot(t.Context())
	require.NoError(t, err)
	since := map[uint64]uint64{}
	for _, p := range s.Parts() {
		since[p.Partition] = p.Newest
	}
	put(0, 100, "new")
	for i := 200; i < 300; i++ {
		_, err := cl.Erase(t.Context(), key(i))
		require.NoError(t, err)
	}
	n := 0
	for pair, err := range s.Scan(t.Context(), nil, false) {
		require.NoError(t, err)
		require.Equal(t, string(key(n)), string(pair.Key))
		require.Equal(t, "old", string(pair.Value))
		n++
	}
	require.Equal(t, 3000, n)

	later, err := cl.Snapshot(t.Context())
	require.NoError(t, err)
	changed, same := 0, 0
	for _, p := range later.Parts() {
		page := client.SnapshotPage{Partition: p.Partition, Since: since[p.Partition]}
		for more := true; more; {
			var pairs []client.Pair
			pairs, more, err = later.Page(t.Context(), page)
			require.NoError(t, err)
			for _, pair := range pairs {
				page.From = pair.Key
				if pair.Version > page.Since {
					require.Equal(t, "new", string(pair.Value))
					changed++
				} else {
					require.Empty(t, pair.Value)
					same++
				}
			}
		}
	}
	require.Equal(t, 100, changed)
	require.Equal(t, 2800, same)
	first := later.Parts()[0].Partition
	require.NoError(t, later.Close())
	_, _, err = later.Page(t.Context(), client.SnapshotPage{Partition: first})
	require.ErrorIs(t, err, client.ErrSnapshotGone)
	require.True(t, strings.Contains(err.Error(), "take another one"), err)
	require.NoError(t, s.Close())
}

func TestAClientTakesSnapshotsAfterItsEndpointsAreGone(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, withPartitions(0))
		c.awaitLevel()
		follower := c.leader()%3 + 1
		cl := c.client(client.Config{Endpoints: []string{c.members[follower]}})
		_, err := cl.Put(t.Context(), []byte("k"), nil)
		require.NoError(t, err)
		c.kill(follower)
		snapshot, err := cl.Snapshot(t.Context())
		require.NoError(t, err)
		snapshot.Close()
	})
}
