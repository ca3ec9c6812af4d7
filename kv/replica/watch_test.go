package replica

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// seen is a Watcher that notes its result.
type seen struct {
	ended, gone bool
	index       uint64
	values      []string
}

func (s *seen) Changed(index uint64, changes []machine.Change, more bool) {
	s.ended, s.index = !more, index
	for _, c := range changes {
		s.values = append(s.values, string(c.Value))
	}
}
func (s *seen) HistoryGone()      { s.ended, s.gone = true, true }
func (s *seen) WatchDropped(Drop) { s.ended = true }

func (h *home) watch(after uint64, keys ...string) *seen {
	s := &seen{}
	w := &Watch{After: after, Until: env.Never - 1, Watcher: s}
	for _, key := range keys {
		w.Keys = append(w.Keys, []byte(key))
	}
	h.r.Watch(w)
	h.turn()
	return s
}

// Goal: an index finds exactly the watches of a key, each change once. Method: random watches come
// and go, some of them with a key twice, and a search through all of them tells what is right.
func TestIndexFindsTheWatchesOfAKey(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	key := func() []byte { return []byte("abab"[r.IntN(4):]) }
	var x watchIndex
	var all []*Watch
	asked := map[*Watch]Watch{}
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
			asked[w] = *w
			w.pack()
			x.add(w)
			all = append(all, w)
		}
		changes := []machine.Change{{Index: 1, Key: key()}, {Index: 2, Key: key()}}
		hit := x.find(changes)
		for _, w := range all {
			var want []machine.Change
			for _, c := range changes {
				same := func(key []byte) bool { return bytes.Equal(key, c.Key) }
				if a := asked[w]; len(a.Keys) == 0 && bytes.HasPrefix(c.Key, a.Prefix) || slices.ContainsFunc(a.Keys, same) {
					want = append(want, c)
				}
			}
			require.Equal(t, want, w.found, "step %d", step)
			require.Equal(t, want != nil, slices.Contains(hit, w))
			w.found = nil
		}
	}
	for _, w := range all {
		x.remove(w)
	}
	require.Empty(t, x.all)
	require.Empty(t, x.keys)
	require.Empty(t, x.prefixes)
	require.Less(t, len(x.links), len(asked)/2, "links are used again")
}

// Goal: REP-19, a watch that is a little behind gets its changes at once, without a read, and no
// other watch gets one twice.
func TestRenewedWatchesCatchUpFromMemory(t *testing.T) {
	g := newGroup(t, 1, nil)
	h := g.elect(1)
	first, live := h.r.applied, &seen{}
	h.r.Watch(&Watch{Keys: [][]byte{[]byte("k")}, After: first, Until: env.Never - 1, Credit: 1000, Watcher: live})
	put := func(value string) {
		h.put("k", value)
		h.turn()
		g.settle()
	}
	put("1")
	put("2")
	renewed := h.watch(first+1, "k")
	require.Equal(t, []string{"2"}, renewed.values)
	require.False(t, h.run(env.LaneFetch))
	put("3")
	require.Equal(t, []string{"1", "2", "3"}, live.values)
}

// Goal: an event comes at once at rest; while many watches are answered, changes are collected, and
// then come together.
func TestBusyNodesCollectChanges(t *testing.T) {
	g := newGroup(t, 1, nil)
	h := g.elect(1)
	put := func(value string) {
		w := h.put("k", value)
		h.turn()
		g.settle()
		require.NotNil(t, w.res)
	}
	put("old")
	g.now = 100*collectFor + 1
	one := h.watch(h.r.applied, "k")
	put("1")
	require.Equal(t, []string{"1"}, one.values)

	var many []*seen
	for range quickAnswers {
		many = append(many, h.watch(one.index, "k"))
	}
	put("2")
	again := h.watch(many[0].index, "k")
	put("3")
	put("4")
	require.False(t, again.ended)
	require.Equal(t, 101*collectFor, h.r.Deadline())
	g.now = 101 * collectFor
	h.turn()
	require.Equal(t, []string{"3", "4"}, again.values)
}

// Goal: REP-19, a watch that is far behind does not hold up one that is a little behind.
func TestWatchesFarBehindDelayNoOthers(t *testing.T) {
	const size = watchBytes / 2
	g := newGroup(t, 1, func(c *Config) { c.Raft.MaxCacheBytes = size * 3 / 2 })
	h := g.elect(1)
	h.watch(h.r.applied, "other")
	first := h.r.applied
	for range 9 {
		h.put("k", string(make([]byte, size)))
		h.turn()
		g.settle()
	}
	far := h.watch(first, "none")
	near := h.watch(h.r.applied-1, "k")
	require.True(t, h.run(env.LaneFetch))
	require.False(t, near.ended)
	require.True(t, h.run(env.LaneFetch))
	require.Len(t, near.values, 1)
	require.False(t, far.ended)
}

// Goal: REP-19, a watch that waits for a read learns if the replica forgot meanwhile which entries
// changed nothing.
func TestWatchesLearnWhatWasForgotten(t *testing.T) {
	g := newGroup(t, 1, func(c *Config) { c.Raft.MaxCacheBytes = 1 })
	h := g.elect(1)
	first := h.r.applied
	h.watch(first, "other")
	h.put("k", "1")
	h.turn()
	g.settle()
	one, two := h.watch(first, "k"), h.watch(first, "k") // the second one waits for the first read
	h.r.watches.history.restart(h.r.applied)
	require.True(t, h.run(env.LaneFetch))
	require.Equal(t, []string{"1"}, one.values)
	require.True(t, two.gone)
}

// Goal: the memory for the history is bounded, by entries and by bytes, and it knows what it
// forgot.
func TestHistoryIsBounded(t *testing.T) {
	large := []machine.Change{{Value: make([]byte, 1<<20)}}
	for _, changes := range [][]machine.Change{nil, large, {{Value: make([]byte, 2*maxDifferentBytes)}}} {
		var h history
		h.restart(0)
		for index := range uint64(maxDifferent + 2) {
			h.add(&machine.Result{Index: index + 1, Changes: &changes})
			require.LessOrEqual(t, len(h.different), maxDifferent)
			require.LessOrEqual(t, len(h.different)*len(changes)<<20, maxDifferentBytes)
		}
		require.Greater(t, h.since, uint64(1))
		require.Len(t, h.between(h.since, maxDifferent+2), maxDifferent+3-int(h.since))
	}
}
