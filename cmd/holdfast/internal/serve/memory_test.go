package serve

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/storage"
)

// Goal: cache, write buffers and heap fit into the memory that there is, and what operators set
// holds. Method: machines of all sizes, and both settings.
func TestMemoryIsDivided(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	divide := func(available int64, cache, limit string) memory {
		m, err := (&options{cache: cache, memory: limit}).divideMemory(available)
		require.NoError(t, err)
		if storage.InHeap && limit == autoSize {
			m.heap -= m.cache + storage.DefaultMemTables
		}
		return m
	}
	for available, want := range map[int64]memory{
		256 * mib: {64 * mib, 128 * mib}, 512 * mib: {64 * mib, 176 * mib}, 2 * gib: {256 * mib, 1328 * mib},
		8 * gib: {gib, 2 * gib}, 256 * gib: {2 * gib, 2 * gib},
	} {
		m := divide(available, autoSize, autoSize)
		require.Equal(t, want, m, "%d MiB", available/mib)
		if available >= 512*mib {
			require.LessOrEqual(t, m.cache+storage.DefaultMemTables+m.heap+programBytes, available/8*7)
		}
	}
	require.Equal(t, memory{3 * gib, 2 * gib}, divide(8*gib, "3GiB", autoSize))
	require.Equal(t, memory{128 * mib, gib}, divide(8*gib, autoSize, "1GiB"), "the cache follows a limit that was set")
}
