package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/raft"
)

// Goal: HEALTH-9, rare bursts of commits count as stuck, and a slow but steady leader does not.
// Method: a leader always has some entries pending, and completes some at regular intervals.
func TestStuckLeadersAreToldFromSlowOnes(t *testing.T) {
	for name, x := range map[string]struct {
		interval           time.Duration
		pending, completed uint64
		stuck              bool
	}{
		"a long queue that moves":        {900 * time.Millisecond, 100, 1, false},
		"slow syncs":                     {1200 * time.Millisecond, 2, 1, false},
		"no commit":                      {time.Second, 1, 0, true},
		"a trickle":                      {2 * time.Second, 100, 1, true},
		"a burst with each reconnection": {3 * time.Second, 10, 10, true},
	} {
		var w stuckWatch
		var now env.Instant
		applied, stuck := uint64(1), false
		for range 20 {
			w.observe(now, applied, applied+x.pending)
			stuck = stuck || w.isStuck(now)
			now, applied = now.Add(x.interval), applied+x.completed
		}
		require.Equal(t, x.stuck, stuck, name)
		w.observe(now, applied+x.pending, applied+x.pending)
		require.False(t, w.isStuck(now.Add(time.Hour)), "%s: an idle leader is not stuck", name)
	}
}

// Goal: HEALTH-9, a change of leader does not hide an outage. Method: an entry reaches two of five
// replicas, and the second of them is elected without being able to append.
func TestANewLeaderIsStuckUntilItEndsAnOutage(t *testing.T) {
	g, old := settled(t, 5, nil)
	g.now = g.now.Add(watchInterval)
	g.isolated[3], g.isolated[4], g.isolated[5] = true, true, true
	g.fill(old, 1)
	next := g.nodes[1]
	g.now = g.now.Add(watchInterval)
	next.tick()
	g.settle()

	g.now = g.now.Add(health.StuckAfter)
	g.isolated = map[raft.ReplicaID]bool{old.id: true}
	g.campaign(next.id)
	for range 10 {
		g.messages = slices.DeleteFunc(g.messages, func(m raft.Message) bool { return m.Type == raft.MsgAppend })
		for range g.messages {
			g.deliver(0)
		}
		for _, h := range g.nodes {
			h.persist()
		}
	}
	require.True(t, next.leads())
	require.True(t, next.r.Stuck(g.now))

	g.pass(next, time.Second)
	require.False(t, next.r.Stuck(g.now))
}
