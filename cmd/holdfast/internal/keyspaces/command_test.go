package keyspaces

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The keyspaces of an unsharded cluster have partition 0, and nothing to choose.
func TestListNamesKeyspacesThatShareAPartition(t *testing.T) {
	var all []listed
	for i, partition := range []uint64{1, 2, 1, 0, 0, 3, 3, 3, 3, 3} {
		all = append(all, listed{Name: string(rune('a' + i)), Partition: partition})
	}
	noteSharing(all)
	var got []string
	for _, k := range all[:6] {
		got = append(got, k.sharing())
	}
	require.Equal(t, []string{"c", "", "a", "", "", "g, h, i and 1 more"}, got)
}
