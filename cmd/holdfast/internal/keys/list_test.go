package keys

import (
	"fmt"
	"iter"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/kv/client"
)

// A range that exceeds one List is read from a snapshot, so it still shows one point in time. A
// user without that option gets it in pieces.
func TestLargeSortedListIsComplete(t *testing.T) {
	n := testnode.Start(t)
	for i := range 30 {
		n.Put(fmt.Sprintf("k%02d", i), "old")
	}
	var want []string
	for i := 5; i < 25; i++ {
		want = append(want, fmt.Sprintf("k%02d", i))
	}
	keys := func(pairs iter.Seq2[client.Pair, error], each func(client.Pair)) (got []string) {
		for p, err := range pairs {
			require.NoError(t, err)
			each(p)
			got = append(got, string(p.Key))
		}
		return got
	}
	for _, reverse := range []bool{false, true} {
		spec := client.ListSpec{From: []byte("k05"), To: []byte("k25"), Reverse: reverse}
		l := sortedList{client: n.Client, conn: &connect.Options{}, spec: spec, pairs: 3}
		last := want[len(want)-1]
		n.Put(last, "old")
		require.Equal(t, want, keys(l.all(t.Context()), func(p client.Pair) {
			require.False(t, string(p.Key) == last && string(p.Value) == "new")
			n.Put(last, "new")
		}))

		spec.Limit = 3
		first, err := n.Client.List(t.Context(), spec)
		require.NoError(t, err)
		require.Equal(t, want, keys(l.pieces(t.Context(), spec, first), func(client.Pair) {}))
		slices.Reverse(want)
	}
}
