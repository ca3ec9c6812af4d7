package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// receive passes one message from a peer to a follower.
func (h *testNode) receive(from raft.ReplicaID, kind raft.MessageType, term, commit uint64) {
	h.r.Receive(h.g.now, raft.Message{Type: kind, Group: partition, From: from, To: h.id, Term: term, Commit: commit})
}

// Goal: Lag counts from the leader's last message whose commit index is applied. Method: messages
// of others, of older terms, and with lower commit indexes.
func TestLagCountsFromTheLastMessageWhoseCommitIsApplied(t *testing.T) {
	g, l := settled(t, 3, nil)
	l.fill(5)
	g.heartbeat(1)
	f := g.nodes[1]
	term, commit := f.r.Raft().Term(), f.r.Raft().Commit()
	require.Zero(t, f.r.Lag(g.now))
	require.Equal(t, 3*time.Second, f.r.Lag(g.now.Add(3*time.Second)))
	require.Zero(t, l.r.Lag(g.now.Add(3*time.Second)))
	g.now = g.now.Add(50 * time.Millisecond)
	f.receive(3, raft.MsgHeartbeat, 0, commit)
	f.receive(3, raft.MsgAppendResp, term, commit)
	f.receive(1, raft.MsgAppendResp, term, 0)
	f.receive(1, raft.MsgHeartbeat, term, commit-1)
	f.receive(1, raft.MsgHeartbeat, term, 0)
	require.Equal(t, 50*time.Millisecond, f.r.Lag(g.now))
	g.heartbeat(1)
	require.Zero(t, f.r.Lag(g.now))
}

// Goal: a restarted replica with old data has an unknown lag. Method: restart a follower after a
// day.
func TestLagIsUnknownAfterARestart(t *testing.T) {
	g, l := settled(t, 3, nil)
	l.put("k", "old")
	l.finishTurn()
	g.heartbeat(1)
	h := g.nodes[2]
	g.isolated[3] = true
	l.put("k", "new")
	l.finishTurn()
	g.now = g.now.Add(24 * time.Hour)
	require.Equal(t, 24*time.Hour, h.r.Lag(g.now))
	require.NoError(t, h.start())
	h.turn()
	require.Equal(t, LagUnknown, h.r.Lag(g.now))
	g.isolated[3] = false
	for range 5 {
		g.heartbeat(1)
	}
	g.requireConverged()
	require.Zero(t, h.r.Lag(g.now))
}

// Goal: a delayed message of an earlier leadership does not count. Method: the same node leads
// again.
func TestLagIgnoresTheLeadersEarlierTerms(t *testing.T) {
	g, l := settled(t, 3, nil)
	l.fill(5)
	g.heartbeat(1)
	first, commit := l.r.Raft().Term(), l.r.Raft().Commit()
	g.elect(2)
	g.heartbeat(2)
	g.elect(1)
	g.heartbeat(1)
	h := g.nodes[2]
	require.NoError(t, h.start())
	h.turn()
	h.receive(1, raft.MsgHeartbeat, l.r.Raft().Term(), 0)
	h.receive(1, raft.MsgHeartbeat, first, commit)
	require.Equal(t, raft.ReplicaID(1), h.r.Raft().Leader())
	require.Equal(t, LagUnknown, h.r.Lag(g.now))
	h.receive(1, raft.MsgHeartbeat, l.r.Raft().Term(), l.r.Raft().Commit())
	require.Zero(t, h.r.Lag(g.now))
}

// Goal: Lag includes the state machine's backlog. Method: writes for 0.8 s without an apply job.
func TestLagCountsTheBacklogOfTheStateMachine(t *testing.T) {
	g, l := settled(t, 3, nil)
	g.heartbeat(1)
	h := g.nodes[1]
	require.Zero(t, h.r.Lag(g.now))
	for i := range 20 {
		l.put("k", fmt.Sprint(i))
		l.turn()
		g.exchange()
		for range 4 {
			g.now = g.now.Add(10 * time.Millisecond)
			l.tick()
			g.exchange()
		}
	}
	require.GreaterOrEqual(t, h.r.Lag(g.now), 750*time.Millisecond)
	g.settle()
	require.Greater(t, h.r.Lag(g.now), 700*time.Millisecond, "the first sample is applied, and later messages were not sampled")
	g.heartbeat(1)
	require.Zero(t, h.r.Lag(g.now))
}

// Goal: a leader without a commit in its term does not count (§5.4.2). Method: a message before and
// after.
func TestLagTrustsNoCommitOfAnEarlierTerm(t *testing.T) {
	g := newGroup(t, 3, nil)
	g.elect(1)
	g.heartbeat(1)
	f := g.nodes[1]
	term, commit := f.r.Raft().Term(), f.r.Raft().Commit()
	g.now = g.now.Add(time.Second)
	f.receive(3, raft.MsgHeartbeat, term+1, commit)
	require.Equal(t, raft.ReplicaID(3), f.r.Raft().Leader())
	require.Equal(t, time.Second, f.r.Lag(g.now))
	f.r.Receive(g.now, raft.Message{
		Type: raft.MsgAppend, Group: partition, From: 3, To: 2, Term: term + 1, LogIndex: commit, LogTerm: term,
		Entries: []raft.Entry{{Index: commit + 1, Term: term + 1, Kind: raft.EntryNoOp}}, Commit: commit + 1,
	})
	require.Equal(t, time.Second, f.r.Lag(g.now), "not applied yet")
	f.turn()
	f.persist()
	f.run(env.LaneApply)
	require.Zero(t, f.r.Lag(g.now))
}
