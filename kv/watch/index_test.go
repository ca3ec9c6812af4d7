package watch

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/machine"
)

// Goal: the index finds exactly the watches of a key, and gives each of them a change once. Method:
// add and remove random watches, some with a duplicate key, and compare with a linear search.
func TestIndexFindsTheWatchesOfAKey(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	key := func() []byte { return []byte("abab"[r.IntN(4):]) }
	var x keyIndex
	var all []*Watch
	original := map[*Watch]Watch{}
	for step := range 3000 {
		if len(all) > 0 && r.IntN(2) == 0 {
			i := r.IntN(len(all))
			x.remove(all[i])
			all = slices.Delete(all, i, i+1)
		} else {
			w := &Watch{}
			if r.IntN(3) == 0 {
				w.Prefix = key()[:r.IntN(2)]
			} else {
				w.Keys = [][]byte{key(), key(), key()}
			}
			original[w] = *w
			w.pack()
			x.add(w)
			all = append(all, w)
		}
		changes := []machine.Change{{Index: 1, Key: key()}, {Index: 2, Key: key()}}
		matched := x.match(changes)
		for _, w := range all {
			var want []machine.Change
			for _, c := range changes {
				same := func(key []byte) bool { return bytes.Equal(key, c.Key) }
				if a := original[w]; len(a.Keys) == 0 && bytes.HasPrefix(c.Key, a.Prefix) || slices.ContainsFunc(a.Keys, same) {
					want = append(want, c)
				}
			}
			require.Equal(t, want, w.takeFound(), "step %d", step)
			require.Equal(t, want != nil, slices.Contains(matched, w))
		}
	}
	for _, w := range all {
		x.remove(w)
	}
	require.Empty(t, x.all)
	require.Empty(t, x.keys)
	require.Empty(t, x.prefixes)
	require.Less(t, len(x.links), len(original)/2, "links are reused")
}

// Goal: the watches of a prefix share the changes of a range delete, instead of each having a copy.
func TestWatchesShareConsecutiveChanges(t *testing.T) {
	changes := []machine.Change{{Index: 1, Key: []byte("a")}, {Index: 1, Key: []byte("b1")}, {Index: 1, Key: []byte("b2")}}
	var x keyIndex
	w := &Watch{Prefix: []byte("b")}
	w.pack()
	x.add(w)
	x.match(changes)
	found := w.takeFound()
	require.Equal(t, changes[1:], found)
	require.Same(t, &changes[1], &found[0])
}
