package store_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/store"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/storetest"
)

// A sorted scan lists every key once and in order, however many passes its memory makes it take.
func TestSortedScanListsAllKeysInOrder(t *testing.T) {
	s := storetest.New()
	var want []string
	for i := range 50 {
		want = append(want, fmt.Sprintf("k%02d", i))
		_, err := s.Put(t.Context(), []byte(want[i]), make([]byte, i*7%40))
		require.NoError(t, err)
	}
	for _, backward := range []bool{false, true} {
		for _, memory := range []int{1, 500, 1 << 20} {
			var got []string
			for p, err := range (&store.SortedScan{Backward: backward, Timeout: time.Hour, Memory: memory}).All(t.Context(), s) {
				require.NoError(t, err)
				got = append(got, string(p.Key))
			}
			require.Equal(t, want, got, "memory %d", memory)
		}
		slices.Reverse(want)
	}
}
