package storage

import (
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
)

// Goal: a huge value shares its file with no other key, so that a compaction does not need many of
// them in memory at once. Method: each batch also writes the keys around the huge value.
func TestHugeValuesGetFilesOfTheirOwn(t *testing.T) {
	const values = 4
	p, err := OpenPebble("engine", Files(vfs.NewMem()), PebbleOptions{})
	require.NoError(t, err)
	value := make([]byte, hugeValueBytes)
	for i := range byte(values) {
		b := p.NewBatch()
		b.Set([]byte("a"), nil)
		b.Set([]byte{'m', i}, value)
		b.Set([]byte("z"), nil)
		require.NoError(t, p.Apply(b))
		require.NoError(t, p.Flush())
	}
	levels, err := p.db.SSTables(pebble.WithProperties())
	require.NoError(t, err)
	huge := 0
	for _, tables := range levels {
		for _, table := range tables {
			if table.Properties.RawValueSize >= hugeValueBytes {
				require.EqualValues(t, 1, table.Properties.NumEntries)
				huge++
			}
		}
	}
	require.Equal(t, values, huge)
	got, found, err := p.Get([]byte{'m', 0})
	require.NoError(t, err)
	require.True(t, found)
	require.Equal(t, len(value), len(got))
	require.NoError(t, p.Close())
}
