package server

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/feature"
)

// book inserts a key unless its prefix already has the given number of keys.
func book(t *testing.T, c *client.Client, prefix, name string, seats int) error {
	return c.Txn(t.Context(), func(tx *client.Tx) error {
		taken, err := tx.List(client.ListSpec{Prefix: []byte(prefix), CountOnly: true})
		if err == nil && taken.Count < seats {
			tx.Put([]byte(prefix+name), []byte("booked"))
		}
		return err
	})
}

// Concurrent transactions that count a range before they insert into it never exceed their bound.
// They write different keys, so only the protection against phantoms makes them conflict.
func TestRangeTransactionsHaveNoPhantoms(t *testing.T) {
	t.Parallel()
	for _, partitions := range []int{0, 8} {
		_, c := found(t, 1, partitions, client.Config{RequestTimeout: hang})
		var wg sync.WaitGroup
		for i := range 12 {
			wg.Go(func() {
				if err := book(t, c, "seat/", fmt.Sprint(i), 5); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		res, err := c.List(t.Context(), client.ListSpec{Prefix: []byte("seat/")})
		require.NoError(t, err)
		require.Len(t, res.Pairs, 5, "%d partitions", partitions)
	}
}

// A read-only transaction notices a key that was inserted between its lists, and is validated
// without a write to any log.
func TestReadOnlyListsAreConsistentWithoutWriting(t *testing.T) {
	t.Parallel()
	_, c := found(t, 1, 8, client.Config{RequestTimeout: hang})
	indexes := func() (all []uint64) {
		for i := range 64 {
			res, err := c.Get(t.Context(), fmt.Append(nil, i))
			require.NoError(t, err)
			all = append(all, res.Index)
		}
		return all
	}
	var counts [][2]int
	var before []uint64
	require.NoError(t, c.Txn(t.Context(), func(tx *client.Tx) error {
		a, err := tx.List(client.ListSpec{Prefix: []byte("a")})
		require.NoError(t, err)
		if counts == nil {
			require.NoError(t, errOf(c.Batch(t.Context(), []client.Item{{Kind: client.KindPut, Key: []byte("a1")}, {Kind: client.KindPut, Key: []byte("b1")}})))
			require.NoError(t, errOf(c.MultiGet(t.Context(), [][]byte{[]byte("a1"), []byte("b1")})))
			before = indexes()
		}
		b, err := tx.List(client.ListSpec{Prefix: []byte("b")})
		counts = append(counts, [2]int{a.Count, b.Count})
		return err
	}))
	require.Equal(t, [][2]int{{0, 1}, {1, 1}}, counts)
	// Only the coordinator partition of the batch may have written since, to forget its decision.
	written := map[uint64]bool{}
	for i, index := range indexes() {
		if res, _ := c.Get(t.Context(), fmt.Append(nil, i)); index != before[i] {
			written[res.Partition] = true
		}
	}
	require.LessOrEqual(t, len(written), 1)
}

func TestRangeTransactionsNeedTheirFeatureLevel(t *testing.T) {
	t.Parallel()
	for _, partitions := range []int{0, 4} {
		_, c := foundWith(t, func(cfg *Config) { cfg.Partitions, cfg.Tuning.MaxLevel = partitions, feature.LevelExpiry })
		err := book(t, c, "seat/", "1", 5)
		require.ErrorIs(t, err, client.ErrInvalid)
		require.ErrorContains(t, err, "a transaction that lists a range needs feature level 7")
	}
}

func TestUsersListOnlyTheirPrefixesInTransactions(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, 1)
	g.token()
	c := g.withToken()
	require.NoError(t, book(t, c, "a/", "1", 5))
	require.ErrorIs(t, book(t, c, "a", "/2", 5), client.ErrAccessDenied)
}
