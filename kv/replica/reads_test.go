package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// laggingFollower returns a group whose follower 3 lacks a committed entry.
func laggingFollower(t *testing.T) (g *group, leader, follower *testNode) {
	g, l := settled(t, 3, nil)
	g.heartbeat(1)
	l.put("k", "v")
	l.turn()
	for range 20 {
		g.withholdAppends()
		g.exchange()
	}
	require.Greater(t, l.r.Raft().Commit(), g.nodes[2].r.Raft().LastIndex())
	return g, l, g.nodes[2]
}

func (g *group) withholdAppends() {
	g.messages = slices.DeleteFunc(g.messages, func(m raft.Message) bool { return m.To == 3 && m.Type == raft.MsgAppend })
}

// deliverWithoutAppends delivers messages until none is left, except the appends to follower 3.
func (g *group) deliverWithoutAppends() {
	for g.withholdAppends(); len(g.messages) > 0; g.withholdAppends() {
		g.deliver(0)
	}
}

// Goal: a follower that lacks committed entries reports its lag. Method: heartbeats without
// appends.
func TestLagCountsWhatTheLogLacks(t *testing.T) {
	g, l, f := laggingFollower(t)
	began := g.now
	for range 40 {
		g.now = g.now.Add(50 * time.Millisecond)
		l.tick()
		g.withholdAppends()
		for _, h := range g.nodes {
			h.persist()
		}
		g.deliverWithoutAppends()
	}
	require.Equal(t, l.id, f.r.Raft().Leader())
	require.GreaterOrEqual(t, f.r.Lag(g.now), g.now.Sub(began))
}

// Goal: a follower's granted read times out without its entry. Method: isolate the follower.
func TestGrantedReadsOfAFollowerEnd(t *testing.T) {
	g, _, f := laggingFollower(t)
	rd := f.reader("k")
	f.r.ReadHere(rd)
	f.turn()
	g.deliverWithoutAppends()
	require.Equal(t, 1, f.r.reads.granted.len())
	g.isolated[3] = true
	until := f.r.grantDeadline()
	for f.r.grantDeadline() <= until {
		require.LessOrEqual(t, f.r.Deadline(), until)
		g.now = max(g.now, f.r.Deadline())
		f.tick()
	}
	require.Equal(t, until, g.now)
	require.Zero(t, f.r.reads.waiting)
	require.Equal(t, NotLeader, rd.drop)
	require.Equal(t, 1, rd.ends)
}

// Goal: the size of the reads of one job is bounded, and all are served. Method: many large values.
func TestReadsOfOneJobAreBounded(t *testing.T) {
	_, l := settled(t, 1, nil)
	l.put("k", string(make([]byte, 1<<20)))
	l.finishTurn()
	var reads []*read
	for i := range 10 {
		reads = append(reads, l.get("k", i%2 == 0))
	}
	l.turn()
	for jobs, want := range []int{4, 8, 10} {
		require.True(t, l.run(env.LaneApply))
		served := 0
		for _, rd := range reads {
			served += rd.ends
		}
		require.Equal(t, want, served, "after job %d", jobs+1)
	}
	require.Zero(t, l.r.reads.waiting)
}
