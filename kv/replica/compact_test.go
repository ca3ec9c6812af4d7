package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// compacting returns the tuning of a group that compacts its log after size bytes.
func compacting(size int) func(*Config) {
	return func(c *Config) { c.CompactBytes, c.Raft.MaxCacheBytes = size, 1 }
}

// fill writes n values of 40 bytes, and settles the group after each.
func (g *group) fill(l *testNode, n int) {
	for i := range n {
		l.put(fmt.Sprint("k", i%5), strings.Repeat("v", 40))
		l.finishTurn()
	}
}

// logBytes returns the size of the durable log.
func (h *testNode) logBytes() (size int) {
	for i := range h.entries {
		size += h.entries[i].Size()
	}
	return size
}

// Goal: REP-10, the log stays bounded without snapshots. Method: many entries; check after every
// write.
func TestLogStaysBounded(t *testing.T) {
	const size = 4000
	g, l := settled(t, 3, compacting(size))
	for i := range 3000 {
		l.put(fmt.Sprint("k", i%5), strings.Repeat("v", 40))
		l.finishTurn()
		for _, h := range g.nodes {
			require.Less(t, h.logBytes(), 3*size, "write %d", i)
			require.LessOrEqual(t, len(h.r.compactor.points), 4)
			require.InDelta(t, h.logBytes(), h.r.Compactor().LogBytes(), size, "the estimate is close")
		}
	}
	g.heartbeat(1)
	g.requireConverged()
	for _, h := range g.nodes {
		require.Greater(t, h.mark.Index, uint64(2000))
		require.Zero(t, h.sentChunks)
	}
}

// Goal: REP-10 (mutants SNAP-11, SNAP-19), only durable state is compacted. Method: delay the
// flush, crash at each point around it, and restart.
func TestOnlyDurableStateIsCompacted(t *testing.T) {
	g, l := settled(t, 1, compacting(500))
	for i := range 200 {
		l.put("k", fmt.Sprint(i, strings.Repeat("v", 40)))
		l.turn()
		for l.run(env.LaneApply) || len(l.unsynced) > 0 || l.run(env.LaneFetch) {
			if len(l.unsynced) > 0 {
				l.persist()
			}
			durable := l.durableApplied()
			require.LessOrEqual(t, l.mark.Index, durable, "the log starts after %d", l.mark.Index)
		}
		if jobs := l.jobs[env.LaneFlush]; i%7 == 0 && len(jobs) > 0 {
			l.jobs[env.LaneFlush] = jobs[1:]
			jobs[0].Run()
			l.put("k", fmt.Sprint("meanwhile", i))
			l.turn()
			for len(l.unsynced) > 0 || l.run(env.LaneApply) || l.run(env.LaneFetch) {
				l.persist()
			}
			jobs[0].Done()
			l.turn()
			l.persist()
			require.LessOrEqual(t, l.mark.Index, l.durableApplied())
		}
		if i%31 == 30 {
			applied, hash := l.r.Applied()
			require.NoError(t, l.crash())
			g.elect(1)
			if again, got := l.r.Applied(); again == applied {
				require.Equal(t, hash, got)
			}
			l.run(env.LaneFlush)
		}
	}
	require.Greater(t, l.mark.Index, uint64(100))
}

// durableApplied returns the applied index that would survive a power loss.
func (h *testNode) durableApplied() uint64 {
	disk := h.disk.Clone()
	disk.PowerLoss()
	other := &testNode{g: h.g, id: h.id, disk: disk}
	other.openEngine()
	m, err := openMachine(other)
	require.NoError(h.g.t, err)
	at, _ := m.Applied()
	return at
}

// Goal: a failed flush stops the node. Method: break the disk.
func TestFailedFlushStopsTheNode(t *testing.T) {
	_, l := settled(t, 1, compacting(500))
	for len(l.jobs[env.LaneFlush]) == 0 {
		l.put("k", strings.Repeat("v", 40))
		l.turn()
		for l.run(env.LaneApply) || l.run(env.LaneFetch) || len(l.unsynced) > 0 {
			l.persist()
		}
	}
	require.NoError(t, l.engine.Close())
	l.run(env.LaneFlush)
	require.ErrorContains(t, l.failure, "flushing the storage engine")
	require.True(t, l.r.Idle())
}

// Goal: REP-11, a leader keeps the log for active followers, up to a bound. Method: delay a
// follower's disk, or isolate it, and write.
func TestLeaderKeepsTheLogForActiveFollowersWithinBounds(t *testing.T) {
	const size = 1000
	slow, l := settled(t, 3, compacting(size))
	behind := slow.nodes[2].r.Raft().LastIndex()
	longest := 0
	for range 400 {
		l.put("k", strings.Repeat("v", 40))
		l.turn()
		for again := true; again; { // replica 3 receives everything, but never syncs
			slow.exchange(1, 2)
			again = l.run(env.LaneApply) || l.run(env.LaneFlush) || l.run(env.LaneFetch)
		}
		slow.now = slow.now.Add(1)
		longest = max(longest, l.logBytes())
		if l.logBytes() < (DefaultLimits().PinnedIntervals-1)*size && l.mark.Index > behind {
			require.Greater(t, longest, (DefaultLimits().PinnedIntervals-1)*size, "the log was compacted before it reached the bound")
		}
	}
	require.Greater(t, l.mark.Index, behind, "the log is not kept forever")
	require.Less(t, longest, (DefaultLimits().PinnedIntervals+3)*size)

	silent := newGroup(t, 3, compacting(size))
	l = silent.elect(1)
	silent.isolated[3] = true
	silent.now = silent.now.Add(l.r.cfg.Raft.ElectionTimeout)
	silent.heartbeat(1)
	for range 100 {
		l.put("k", strings.Repeat("v", 40))
		l.finishTurn()
		require.Less(t, l.logBytes(), 4*size)
	}
}

// Goal: runs without a flush do not let the log grow. Method: restart after a few writes,
// repeatedly.
func TestFrequentRestartsDoNotGrowTheLog(t *testing.T) {
	const size = 2000
	g := newGroup(t, 1, compacting(size))
	g.tail = 3
	l := g.nodes[0]
	for range 60 {
		g.elect(1)
		g.fill(l, 10)
		require.NoError(t, l.engine.Flush())
		require.NoError(t, l.crash())
		require.Less(t, l.logBytes(), 4*size)
	}
	require.Greater(t, l.mark.Index, uint64(300))
}

// Goal: compaction starts with an estimate if the group's size is unknown. Method: all kinds of
// starts.
func TestLogUsageIsEstimatedAtStartup(t *testing.T) {
	entry := raft.Entry{Data: make([]byte, 68)}
	for _, c := range []struct {
		start, applied uint64
		tail           []raft.Entry
		held           int
		due            int // the bytes that count as applied since the newest flush
	}{
		{0, 0, nil, 0, 0},
		{5, 5, nil, 0, 0},
		{5, 3, nil, 0, 0},
		{0, 10, nil, 320, 0},
		{5, 15, []raft.Entry{entry, entry}, 1000, 0},
		{0, 30, []raft.Entry{entry, entry}, 3000, 1000},
	} {
		got := newLogUsage(c.start, c.applied, c.tail, 1000)
		require.Equal(t, c.held, got.retained(), "%+v", c)
		require.Equal(t, c.due, got.total-got.points[len(got.points)-1].total, "%+v", c)
		require.Equal(t, c.applied, got.flushed)
	}
}

// Goal: REP-15, jobs of a stopped replica fail nothing, and it becomes idle. Method: failing jobs
// on every lane.
func TestJobsOfAStoppedReplicaDoNotFailTheNode(t *testing.T) {
	g, l := fallenBehind(t, 40)
	l.turn()
	g.heartbeat(1)
	h := newGroup(t, 1, compacting(100)).nodes[0]
	h.g.elect(1)
	h.g.fill(h, 1)
	term := l.r.Raft().Term()
	l.unreadable = errors.New("bad sector")
	fetch := &peerFetch{replica: l.r, term: term, fetch: raft.Fetch{Peer: 3, Lo: 1, Hi: 1, MaxBytes: 1}}
	fetch.Run()
	l.r.Stop()
	fetch.Done()
	require.NoError(t, l.failure)
	require.Equal(t, env.Never, l.r.Deadline(), "it needs no more ticks")
	for _, x := range g.nodes {
		x.r.Stop()
		for lane := range env.NumLanes {
			for x.run(lane) {
			}
		}
		require.True(t, x.r.Idle())
	}
}
