package raft_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/rafttest"
)

// Goal: repeated requests are idempotent (§5.5). Method: votes, appends and heartbeats, twice.
func TestPaper55_RequestsAreIdempotent(t *testing.T) {
	l := newLone(t, 3, 4, []uint64{1, 1})
	for _, m := range []raft.Message{
		{Type: raft.MsgVote, From: 2, Term: 5, LogIndex: 2, LogTerm: 1},
		{Type: raft.MsgAppend, From: 2, Term: 5, LogIndex: 2, LogTerm: 1, Entries: entries(2, 5, 5), Commit: 3},
		{Type: raft.MsgHeartbeat, From: 2, Term: 5, Commit: 4, Round: 3},
	} {
		first := l.receive(m)
		require.Len(t, first, 1)
		status, disk, log := l.r.Status(), l.disk, l.terms()
		for range 3 {
			require.Equal(t, first, l.receive(m))
			require.Equal(t, status, l.r.Status())
			require.Equal(t, disk, l.disk)
			require.Equal(t, log, l.terms())
		}
	}
}

// Goal: duplicated messages change no result (§5.5). Method: the same run with and without
// duplicates.
func TestPaper55_DuplicatedMailChangesNothing(t *testing.T) {
	story := func(copies int) *rafttest.Cluster {
		c := group(t, 3, plain)
		deliver := func() {
			for len(c.Mail(rafttest.Selection{})) > 0 {
				batch := c.Mail(rafttest.Selection{})
				before := len(batch)
				for range copies {
					for _, m := range batch {
						c.Receive(m)
					}
				}
				// What was just received is done with; what it led to comes next.
				c.Drop(rafttest.Selection{Count: before})
			}
		}
		c.Tick(1)
		deliver()
		for i := range 5 {
			propose(t, c, 1, fmt.Sprint(i))
			deliver()
		}
		c.Tick(1)
		deliver()
		return c
	}
	once, twice := story(1), story(2)
	for id := raft.ReplicaID(1); id <= 3; id++ {
		require.Equal(t, once.Log(id), twice.Log(id))
		require.Equal(t, once.Raft(id).Commit(), twice.Raft(id).Commit())
		require.Equal(t, once.Raft(id).Term(), twice.Raft(id).Term())
		require.Equal(t, uint64(6), twice.Raft(id).Commit())
	}
}

// Goal: a follower that crashes before its response gets the request again (§5.5). Method: such a
// crash.
func TestPaper55_CrashBetweenWorkAndAnswer(t *testing.T) {
	c := group(t, 2)
	leader := elect(t, c, 1)
	propose(t, c, 1, "a", "b")
	c.Deliver(rafttest.Selection{To: 2})
	c.Drop(rafttest.Selection{From: 2})
	c.Crash(2)
	require.NoError(t, c.Restart(2, 10))
	require.Equal(t, uint64(1), leader.Commit())
	c.Run(c.Now() + 4*heartbeat)
	require.Equal(t, uint64(3), leader.Commit())
	require.Equal(t, c.Log(1), c.Log(2))
}

// Goal: with fast messages a leader stays, and is replaced soon after a crash (§5.6). Method: ten
// crashes with 1 ms per message; measure the virtual time to the next commit.
func TestPaper56_ANewLeaderIsThereSoonAfterACrash(t *testing.T) {
	c := group(t, 5)
	run := func(done func() bool, limit time.Duration) time.Duration {
		start := c.Now()
		for !done() {
			require.Less(t, c.Now()-start, limit)
			c.TickTo(c.Now() + time.Millisecond)
			c.Deliver(rafttest.Selection{})
		}
		return c.Now() - start
	}
	settled := func() bool {
		l := leaderOf(c, 5)
		return l != nil && l.Commit() == l.LastIndex()
	}
	run(settled, 10*election)
	for range 10 {
		old := leaderOf(c, 5)
		start, term := c.Now(), old.Term()
		run(func() bool { return c.Now() >= start+2*time.Second }, time.Hour)
		require.Equal(t, term, leaderOf(c, 5).Term(), "no election while the leader works")
		c.Crash(old.ID())
		took := run(settled, 10*election)
		require.GreaterOrEqual(t, took, election-heartbeat-2*time.Millisecond)
		require.NoError(t, c.Restart(old.ID(), 0))
		run(settled, 10*election)
	}
}

// Goal: the election timeout must allow several heartbeats (§5.6). Method: configurations without.
func TestPaper56_TimingRequirementIsEnforced(t *testing.T) {
	cfg := rafttest.DefaultConfig(3)
	cfg.HeartbeatInterval, cfg.ElectionTimeout = heartbeat, 2*heartbeat-1
	_, err := rafttest.New(cfg)
	require.ErrorContains(t, err, "ElectionTimeout")
	cfg.ElectionTimeout++
	_, err = rafttest.New(cfg)
	require.NoError(t, err)
}

// Goal: a new leader commits a no-op and so learns the commit index (§8). Method: an entry of
// unknown state.
func TestPaper8_NewLeaderCommitsANoOp(t *testing.T) {
	c := group(t, 3, plain)
	for id := raft.ReplicaID(1); id <= 3; id++ {
		reset(t, c, id, 1, 1, 1)
	}
	require.Zero(t, c.Raft(1).Commit())
	elect(t, c, 1)
	require.Equal(t, uint64(3), c.Raft(1).Commit())
	last := c.Log(1)[2]
	require.Equal(t, raft.Entry{Index: 3, Term: 2, Kind: raft.EntryNoOp}, last)
}
