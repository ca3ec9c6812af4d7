package replica

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
)

// Goal: entries that left memory are read back in order, each once. Method: a cache of one byte,
// also after a restart with an empty engine.
func TestEntriesAreReadBackFromTheLog(t *testing.T) {
	g, l := settled(t, 3, func(c *Config) { c.Raft.MaxCacheBytes = 1 })
	for range 10 {
		for range 10 {
			l.put("k", "some value")
		}
		l.finishTurn()
	}
	g.heartbeat(1)
	g.requireConverged()
	require.Positive(t, l.reads)
	applied, hash := l.r.Applied()
	h := g.nodes[1]
	h.newEngine()
	require.NoError(t, h.start())
	h.reads = 0
	again, _ := h.r.Applied()
	require.Zero(t, again)
	h.turn()
	for range 4 {
		g.heartbeat(1)
	}
	again, hashAgain := h.r.Applied()
	require.Equal(t, []uint64{applied, hash}, []uint64{again, hashAgain})
	require.Greater(t, h.reads, 1, "in several jobs")
	require.Less(t, h.reads, 20, "and many entries at a time")
	got := h.get("k", true)
	h.finishTurn()
	require.Equal(t, "some value", string(got.value.Value))
}

// fallenBehind returns a group with a cache of one byte whose third replica missed many writes.
func fallenBehind(t *testing.T, writes int) (*group, *testNode) {
	g, l := settled(t, 3, func(c *Config) { c.Raft.MaxCacheBytes = 1 })
	g.isolated[3] = true
	for range writes {
		l.put("k", "some value")
		l.finishTurn()
	}
	g.isolated[3] = false
	return g, l
}

// Goal: a lagging follower gets entries from the log. Method: isolate it for a hundred
// writes.
func TestFollowerFarBehindIsFedFromTheLog(t *testing.T) {
	g, _ := fallenBehind(t, 100)
	for range 5 {
		g.heartbeat(1)
	}
	g.requireConverged()
}

// Goal: an error of the log that is not damage stops the node and ends all requests. Method: a
// failing log.
func TestUnreadableLogStopsTheNode(t *testing.T) {
	for _, err := range []error{errors.New("too many open files"), wal.ErrNoEntries, nil} {
		_, l := settled(t, 1, func(c *Config) { c.Raft.MaxCacheBytes = 1 })
		w := l.put("k", "v")
		l.turn()
		l.persist()
		require.Len(t, l.jobs[env.LaneFetch], 1)
		l.unreadable, l.mute = err, err == nil
		l.run(env.LaneFetch)
		require.ErrorContains(t, l.failure, "reading committed entries")
		if err != nil {
			require.ErrorIs(t, l.failure, err)
		}
		require.Equal(t, Unknown, w.drop)
	}
}

// Goal: reading for a follower only stops a replica that still leads. Method: fail the read in both
// cases.
func TestUnreadableLogForAFollower(t *testing.T) {
	for _, deposed := range []bool{false, true} {
		g, l := fallenBehind(t, 20)
		for range 3 {
			g.campaign(1)
			g.exchange()
		}
		require.NotEmpty(t, l.jobs[env.LaneFetch])
		l.unreadable = wal.ErrNoEntries
		if deposed {
			g.campaign(2)
			g.exchange()
			require.False(t, l.leads())
		}
		l.run(env.LaneFetch)
		require.Equal(t, deposed, l.failure == nil, "%v", l.failure)
	}
}

// Goal: a read for an earlier leadership is ignored. Method: lose and regain the leadership
// meanwhile.
func TestEntriesReadInAnEarlierLeadershipAreIgnored(t *testing.T) {
	g, l := fallenBehind(t, 20)
	stale := &peerFetch{
		replica: l.r, term: l.r.Raft().Term() - 1, fetch: raft.Fetch{Peer: 3, Lo: 5, Hi: 5, MaxBytes: 100},
	}
	for range 3 {
		g.campaign(1)
		g.exchange()
	}
	require.NotEmpty(t, l.jobs[env.LaneFetch])
	wanted := l.jobs[env.LaneFetch][0].(*peerFetch).fetch
	stale.fetch = wanted
	stale.entries = []raft.Entry{{Index: wanted.Lo, Term: l.r.Raft().Term() - 1, Data: []byte("of an overwritten log")}}
	require.NotPanics(t, stale.Done)
	for range 3 {
		g.heartbeat(1)
	}
	g.requireConverged()
}

// Goal: a failing engine stops the node; reads are dropped, writes unknown. Method: close it under
// a job.
func TestFailedApplyStopsTheNode(t *testing.T) {
	_, l := settled(t, 1, nil)
	w := l.put("k", "v")
	l.turn()
	rd := l.get("k", true)
	l.persist()
	later := l.get("k", false)
	require.Len(t, l.jobs[env.LaneApply], 1)
	require.Len(t, l.r.job.readers, 1)
	require.NoError(t, l.engine.Close())
	l.run(env.LaneApply)
	require.ErrorContains(t, l.failure, "applying entries")
	require.Equal(t, []Drop{Unknown, Stopped, Stopped}, []Drop{w.drop, rd.drop, later.drop})
	require.Zero(t, l.r.reads.waiting)
}

// Goal: Stop ends every request once, with its true outcome. Method: requests in every stage.
func TestStopEndsEverything(t *testing.T) {
	g, l := settled(t, 3, nil)
	atWork, inMachine := l.put("a", "v"), l.get("a", true)
	l.turn()
	g.exchange()
	require.Len(t, l.jobs[env.LaneApply], 1)
	applying := l.put("b", "v")
	l.turn()
	g.exchange()
	granted := l.get("b", false)
	l.turn()
	g.exchange()
	require.Equal(t, 1, l.r.reads.granted.len())
	g.isolated[1] = true
	appended, asked := l.put("c", "v"), l.get("c", false)
	l.turn()
	fresh, freshRead, stale := l.put("d", "v"), l.get("d", false), l.get("d", true)
	l.r.Stop()
	l.r.Stop()
	for name, w := range map[string]*write{"committed, not applied": atWork, "applying": applying, "appended": appended} {
		require.Equal(t, Unknown, w.drop, name)
	}
	require.Equal(t, Stopped, fresh.drop, "never appended")
	l.checkWriteBytes()
	require.Zero(t, l.r.writes.pendingBytes)
	for name, rd := range map[string]*read{"granted": granted, "asked": asked, "fresh": freshRead, "stale": stale} {
		require.Equal(t, Stopped, rd.drop, name)
		require.Zero(t, rd.ranAt, name)
	}
	require.Equal(t, Stopped, l.put("e", "v").drop)
	require.Equal(t, Stopped, l.get("e", false).drop)
	require.Equal(t, Stopped, l.get("e", true).drop)
	sent, jobs := l.sent, len(l.jobs[env.LaneApply])
	l.turn()
	for l.run(env.LaneApply) {
	}
	l.turn()
	require.Equal(t, sent, l.sent)
	require.Equal(t, 1, jobs)
	require.Equal(t, 1, inMachine.ends, "the job that had it ended it")
	require.False(t, l.r.applying)
}

// Goal: requests beyond the bounds are rejected as Overloaded, until others end. Method: fill both
// bounds.
func TestRequestsBeyondTheBoundsAreOverloaded(t *testing.T) {
	g := newGroup(t, 1, func(c *Config) {
		c.MaxWaitingReads, c.Raft.MaxPendingReads, c.Raft.MaxUncommittedBytes = 3, 3, 200
	})
	l := g.elect(1)
	for range 3 {
		reads := []*read{l.get("k", false), l.get("k", true), l.get("k", false), l.get("k", false), l.get("k", true)}
		require.Equal(t, []Drop{Overloaded, Overloaded}, []Drop{reads[3].drop, reads[4].drop})
		l.finishTurn()
		for _, rd := range reads[:3] {
			require.NotZero(t, rd.ranAt)
		}
		first := l.put("k", "v")
		l.turn()
		second := l.put("k", string(make([]byte, 200)))
		l.turn()
		require.Equal(t, Overloaded, second.drop)
		g.settle()
		require.NotNil(t, first.res)
		require.False(t, l.proposed[string(second.payload)])
	}
}

// Goal: New rejects invalid arguments with the reason. Method: one of each.
func TestNewRejectsInvalidArguments(t *testing.T) {
	g, l := settled(t, 1, nil)
	l.fill(5)
	l.entries = l.entries[:3]
	require.ErrorContains(t, l.start(), "the storage engine holds the state at entry 5, but the log ends at 3")
	l.newEngine()
	require.NoError(t, l.start())
	g.tune = func(c *Config) { c.MaxWaitingReads = c.Raft.MaxPendingReads + 1 }
	require.ErrorContains(t, l.start(), "MaxWaitingReads")
	g.tune = func(c *Config) { c.Raft.HeartbeatInterval = 0 }
	require.ErrorContains(t, l.start(), "partition 7")
}

// Goal: REP-8, committed writes count until they are applied. Method: commit without applying.
func TestWritesWaitingForAHangingStateMachineAreBounded(t *testing.T) {
	g, l := settled(t, 3, nil)
	var accepted []*write
	value, rejected := string(make([]byte, 100<<10)), 0
	for range 50 {
		w := l.put("k", value)
		l.turn()
		g.exchange()
		require.Zero(t, l.r.Raft().Status().UncommittedBytes)
		if w.drop == Overloaded {
			rejected++
		} else {
			require.Zero(t, w.ends)
			accepted = append(accepted, w)
		}
	}
	require.Len(t, accepted, 20, "of 100 KiB, in twice 1 MiB")
	require.Equal(t, 30, rejected)
	g.settle()
	for _, w := range accepted {
		require.NotNil(t, w.res)
	}
	require.Zero(t, l.r.writes.pendingBytes)
	again := l.put("k", value)
	l.finishTurn()
	require.NotNil(t, again.res)
}

// Goal: REP-8, the writes of one turn are bounded, but one always fits. Method: many, and a large
// one.
func TestWritesOfOneTurnAreBounded(t *testing.T) {
	g, l := settled(t, 3, nil)
	rejected := 0
	for range 50 {
		if l.put("k", string(make([]byte, 100<<10))).drop == Overloaded {
			rejected++
		}
	}
	require.Equal(t, 30, rejected)
	l.turn()
	require.LessOrEqual(t, l.r.Raft().Status().UncommittedBytes, 2<<20)
	g.settle()
	large := l.put("k", string(make([]byte, 3<<20)))
	require.Equal(t, Overloaded, l.put("k", "v").drop)
	l.finishTurn()
	require.Equal(t, 1, large.ends)
	require.Zero(t, l.r.writes.pendingBytes)
}

// Goal: Sessions and Group return the right values. Method: open a session.
func TestSessionsAreCounted(t *testing.T) {
	_, l := settled(t, 3, nil)
	require.Zero(t, l.r.Sessions())
	w := l.send(machine.Command{Kind: machine.CmdOpenSession, Time: 1})
	l.finishTurn()
	require.Equal(t, 1, l.r.Sessions())
	require.NotNil(t, w.res)
	require.Equal(t, partition, l.r.Group())
}
