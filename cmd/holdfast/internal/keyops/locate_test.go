package keyops

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Only a cluster with key tags hashes the tag, which is shown as one line of text.
func TestLocationOfAKeyWithATag(t *testing.T) {
	table, key := &kvpb.RoutingTable{Partitions: 1024, Seed: 7}, []byte("cart:{a\nb}")
	whole := locateInTable(table, key)
	require.EqualValues(t, hashing.Partition(7, 1024, key), whole.Partition)
	require.NotContains(t, whole.Text(), "tag")

	table.KeyTags = true
	tagged := locateInTable(table, key)
	require.EqualValues(t, hashing.TaggedPartition(7, 1024, key), tagged.Partition)
	require.Equal(t, locateInTable(table, []byte("a\nb")).Hash, tagged.Hash)
	require.Contains(t, tagged.Text(), ` (of the tag "a\nb")`)
}
