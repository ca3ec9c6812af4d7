package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/watch"
)

// These tests run kv/watch on a real replica. That package's own tests use a fake log.

// watchReadBytes is a limit of kv/watch that the tests rely on.
const watchReadBytes = 256 << 10

// recordingWatcher is a watch.Watcher that records its results.
type recordingWatcher struct {
	ended, gone bool
	drop        Drop
	index       uint64
	values      []string
}

func (s *recordingWatcher) Changed(index uint64, changes []machine.Change, more bool) {
	s.ended, s.index = !more, index
	for _, c := range changes {
		s.values = append(s.values, string(c.Value))
	}
}
func (s *recordingWatcher) HistoryGone()                  { s.ended, s.gone = true, true }
func (s *recordingWatcher) WatchDropped(why watch.Reason) { s.ended, s.drop = true, DropOf(why) }

// watch starts a watch without credit, which ends with its first result.
func (h *testNode) watch(after uint64, keys ...string) *recordingWatcher {
	s := &recordingWatcher{}
	w := &watch.Watch{After: after, Until: env.Never - 1, Watcher: s}
	for _, key := range keys {
		w.Keys = append(w.Keys, []byte(key))
	}
	h.r.Watches().Add(w)
	h.turn()
	return s
}

// Goal: REP-19, a watch that lags a little gets its changes immediately, without a catch-up job,
// and no other watch gets a change twice.
func TestRenewedWatchesCatchUpFromMemory(t *testing.T) {
	_, h := settled(t, 1, nil)
	first, live := h.r.applied, &recordingWatcher{}
	h.r.Watches().Add(&watch.Watch{Keys: [][]byte{[]byte("k")}, After: first, Until: env.Never - 1, Credit: 1000, Watcher: live})
	put := func(value string) {
		h.put("k", value)
		h.finishTurn()
	}
	put("1")
	put("2")
	renewed := h.watch(first+1, "k")
	require.Equal(t, []string{"2"}, renewed.values)
	require.False(t, h.run(env.LaneFetch))
	put("3")
	require.Equal(t, []string{"1", "2", "3"}, live.values)
}

// Goal: every watch has a change by the time the writer has its response, however many watches were
// notified just before. Method: no time passes.
func TestChangesAreDeliveredAtOnce(t *testing.T) {
	_, h := settled(t, 1, nil)
	watchers := make([]recordingWatcher, 100)
	for i := range watchers {
		h.r.Watches().Add(&watch.Watch{Keys: [][]byte{[]byte("k")}, After: h.r.applied, Until: env.Never - 1, Credit: 1000, Watcher: &watchers[i]})
	}
	var want []string
	for _, value := range []string{"1", "2", "3"} {
		w := h.put("k", value)
		h.finishTurn()
		require.NotNil(t, w.res)
		want = append(want, value)
		for i := range watchers {
			require.Equal(t, want, watchers[i].values)
		}
	}
}

// Goal: REP-19, a watch that lags far does not delay a watch that lags a little.
func TestWatchesFarBehindDelayNoOthers(t *testing.T) {
	const size = watchReadBytes / 2
	_, h := settled(t, 1, func(c *Config) { c.Raft.MaxCacheBytes = size * 3 / 2 })
	h.watch(h.r.applied, "other")
	first := h.r.applied
	for range 9 {
		h.put("k", string(make([]byte, size)))
		h.finishTurn()
	}
	far := h.watch(first, "none")
	near := h.watch(h.r.applied-1, "k")
	require.True(t, h.run(env.LaneFetch))
	require.False(t, near.ended)
	require.True(t, h.run(env.LaneFetch))
	require.Len(t, near.values, 1)
	require.False(t, far.ended)
}

// Goal: REP-19, a watch that waits for a catch-up job learns if the replica has meanwhile forgotten
// what the entries changed.
func TestWatchesLearnWhatWasForgotten(t *testing.T) {
	_, h := settled(t, 1, func(c *Config) { c.Raft.MaxCacheBytes = 1 })
	first := h.r.applied
	h.watch(first, "other")
	h.put("k", "1")
	h.finishTurn()
	one, two := h.watch(first, "k"), h.watch(first, "k") // the second one waits for the first read
	h.r.watches.ForgetThrough(h.r.applied)
	require.True(t, h.run(env.LaneFetch))
	require.Equal(t, []string{"1"}, one.values)
	require.True(t, h.run(env.LaneFetch), "it looks for a journal, which this feature level lacks")
	require.True(t, two.gone)
}

// Goal: a watch is dropped with the same reason as a read would be. Method: a follower, a leader
// that is deposed, and a leader that stops.
func TestWatchesAreDroppedLikeReads(t *testing.T) {
	g, l := settled(t, 3, nil)
	require.Equal(t, NotLeader, g.nodes[1].watch(1, "k").drop)
	deposed := l.watch(l.r.applied, "k")
	next := g.elect(2)
	require.Equal(t, NotLeader, deposed.drop)
	stopped := next.watch(next.r.applied, "k")
	require.False(t, stopped.ended)
	next.r.Stop()
	require.Equal(t, Stopped, stopped.drop)
}
