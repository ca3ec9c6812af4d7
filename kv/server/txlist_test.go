package server

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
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
	inVirtualTime(t, testRangeTransactionsHaveNoPhantoms)
}

func testRangeTransactionsHaveNoPhantoms(t *testing.T) {
	for _, partitions := range []int{0, 8} {
		c := startCluster(t, 1, withPartitions(partitions)).patientClient()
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
	inVirtualTime(t, testReadOnlyListsAreConsistentWithoutWriting)
}

func testReadOnlyListsAreConsistentWithoutWriting(t *testing.T) {
	nodes := startCluster(t, 1, withPartitions(8))
	writer := nodes.patientClient()
	reader := nodes.patientClient()
	var counts [][2]int
	require.NoError(t, reader.Txn(t.Context(), func(tx *client.Tx) error {
		a, err := tx.List(client.ListSpec{Prefix: []byte("a")})
		require.NoError(t, err)
		if counts == nil {
			require.NoError(t, errOf(writer.Batch(t.Context(), []client.Item{{Kind: client.KindPut, Key: []byte("a1")}, {Kind: client.KindPut, Key: []byte("b1")}})))
		}
		b, err := tx.List(client.ListSpec{Prefix: []byte("b")})
		counts = append(counts, [2]int{a.Count, b.Count})
		return err
	}))
	require.Equal(t, [][2]int{{0, 1}, {1, 1}}, counts)
	// A client needs a session in order to write or lock anything. Log indexes would not show that,
	// because the cluster writes entries of its own at any time.
	status, err := kvpb.NewClusterClient(dialNode(t, nodes.members[1], nil)).Status(t.Context(), &kvpb.StatusRequest{})
	require.NoError(t, err)
	sessions := uint64(0)
	for _, g := range status.Groups {
		if g.Group <= 8 {
			sessions += g.Sessions
		}
	}
	require.EqualValues(t, 1, sessions, "only the writer has a session")
}

func TestRangeTransactionsNeedTheirFeatureLevel(t *testing.T) {
	inVirtualTime(t, testRangeTransactionsNeedTheirFeatureLevel)
}

func testRangeTransactionsNeedTheirFeatureLevel(t *testing.T) {
	for _, partitions := range []int{0, 4} {
		c := startCluster(t, 3, func(cfg *Config) { cfg.Partitions, cfg.Tuning.MaxLevel = partitions, feature.LevelExpiry }).patientClient()
		err := book(t, c, "seat/", "1", 5)
		require.ErrorIs(t, err, client.ErrInvalid)
		require.ErrorContains(t, err, "a transaction that lists a range needs feature level 7")
	}
}

func TestUsersListOnlyTheirPrefixesInTransactions(t *testing.T) {
	inVirtualTime(t, testUsersListOnlyTheirPrefixesInTransactions)
}

func testUsersListOnlyTheirPrefixesInTransactions(t *testing.T) {
	g := newGuarded(t, 1)
	g.token()
	c := g.withToken()
	require.NoError(t, book(t, c, "a/", "1", 5))
	require.ErrorIs(t, book(t, c, "a", "/2", 5), client.ErrAccessDenied)
}
