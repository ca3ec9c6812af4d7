package server

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
)

// Increments of several clients add up, and an impossible one is an error that says why.
func TestIncrementsAddUp(t *testing.T) { inVirtualTime(t, testIncrementsAddUp) }

func testIncrementsAddUp(t *testing.T) {
	c := startCluster(t, 3, withPartitions(4))
	const clients, times = 4, 25
	var all sync.WaitGroup
	for range clients {
		cl := c.connect()
		all.Go(func() {
			for range times {
				if _, _, err := cl.Increment(t.Context(), []byte("n"), 2); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
	cl := c.connect()
	n, version, err := cl.Increment(t.Context(), []byte("n"), -1)
	require.NoError(t, err)
	require.EqualValues(t, 2*clients*times-1, n)
	read, err := cl.Get(t.Context(), []byte("n"))
	require.NoError(t, err)
	require.Equal(t, version, read.Version)

	_, err = cl.Put(t.Context(), []byte("word"), []byte("many"))
	require.NoError(t, err)
	_, _, err = cl.Increment(t.Context(), []byte("word"), 1)
	require.ErrorIs(t, err, client.ErrInvalid)
	require.ErrorContains(t, err, `is not a decimal integer: "many"`)
}
