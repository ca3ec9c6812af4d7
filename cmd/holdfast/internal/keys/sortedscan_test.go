package keys

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
)

// A sorted scan lists every key once and in order, however many passes its memory makes it take.
func TestSortedScanListsAllKeysInOrder(t *testing.T) {
	n := testnode.Start(t)
	var want []string
	for i := range 50 {
		want = append(want, fmt.Sprintf("k%02d", i))
		n.Put(want[i], strings.Repeat("v", i*7%40))
	}
	for _, backward := range []bool{false, true} {
		for _, memory := range []int{1, 500, 1 << 20} {
			var got []string
			for p, err := range (&sortedScan{backward: backward, memory: memory, pageSize: 3}).all(t.Context(), n.Client) {
				require.NoError(t, err)
				got = append(got, string(p.Key))
			}
			require.Equal(t, want, got, "memory %d", memory)
		}
		slices.Reverse(want)
	}
}
