package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

// withApplyDelay returns a group whose first replica leads and whose followers delay applying.
func withApplyDelay(t *testing.T) (g *group, l, f *testNode) {
	g = newGroup(t, 3, func(c *Config) {
		c.ApplyDelay = 20 * time.Millisecond
		c.MaxApplyBytes, c.Raft.MaxAppendBytes, c.Raft.MaxInflightBytes = 1<<20, 1<<20, 1<<20
	})
	l = g.elect(1)
	g.pass(l, 100*time.Millisecond)
	g.requireConverged()
	return g, l, g.nodes[1]
}

// Goal: REP-17, a follower applies entries after the delay, a leader at once. Method: write one
// entry.
func TestFollowerDelaysApplying(t *testing.T) {
	g, l, f := withApplyDelay(t)
	w := l.put("k", "v")
	l.finishTurn()
	g.heartbeat(1)
	require.True(t, w.ends == 1, "the leader does not wait")
	committed := f.r.Raft().Applicable()
	require.Less(t, f.r.applied, committed, "the follower does")
	require.Equal(t, g.now.Add(20*time.Millisecond), f.r.Deadline())
	g.now = f.r.Deadline()
	f.r.Tick(g.now)
	f.finishTurn()
	require.Equal(t, committed, f.r.applied)
	require.Equal(t, env.Never, f.r.applyDelay.until)
}

// Goal: many or large entries, and pending reads, end the delay. Method: each, with no time
// passing.
func TestApplyDelayEndsEarly(t *testing.T) {
	for name, do := range map[string]func(l, f *testNode) *read{
		"many entries": func(l, _ *testNode) *read {
			for range DefaultLimits().BatchEntries {
				l.put("k", "v")
			}
			return nil
		},
		"large entries": func(l, _ *testNode) *read {
			l.put("k", string(make([]byte, DefaultLimits().BatchBytes/2)))
			l.put("k", string(make([]byte, DefaultLimits().BatchBytes/2)))
			return nil
		},
		"a stale read": func(l, f *testNode) *read {
			l.put("k", "v")
			l.finishTurn()
			l.g.heartbeat(1)
			require.Less(t, f.r.applied, l.r.applied)
			return f.get("k", true)
		},
	} {
		t.Run(name, func(t *testing.T) {
			g, l, f := withApplyDelay(t)
			rd := do(l, f)
			l.turn()
			f.finishTurn()
			g.heartbeat(1)
			require.Equal(t, l.r.applied, f.r.applied)
			require.True(t, rd == nil || string(rd.value.Value) == "v")
		})
	}
}

// Goal: after the delay all delayed entries are applied at once. Method: jobs of one entry.
func TestDelayedEntriesWaitOnlyOnce(t *testing.T) {
	g, l, f := withApplyDelay(t)
	f.r.cfg.MaxApplyBytes = 1
	for range 10 {
		l.put("k", "v")
	}
	l.finishTurn()
	g.heartbeat(1)
	require.Less(t, f.r.applied, l.r.applied)
	g.now = f.r.Deadline()
	f.r.Tick(g.now)
	f.finishTurn()
	require.Equal(t, l.r.applied, f.r.applied)
}

// Goal: a follower that was delaying entries does not ask for ticks that can do nothing while it
// installs a Raft snapshot (mutant HF-19). Method: let the delay pass during the installation.
func TestApplyDelayDoesNotSpinDuringAnInstallation(t *testing.T) {
	g := newGroup(t, 3, func(c *Config) { c.CompactBytes, c.ApplyDelay = 1000, time.Hour })
	l, f := g.elect(1), g.nodes[2]
	// The follower gets an entry, but learns that it is committed only when it needs the snapshot.
	g.fill(l, 1)
	g.isolated[3] = true
	g.pass(l, 200*time.Millisecond)
	for l.mark.Index <= f.r.Raft().LastIndex() {
		g.fill(l, 5)
	}
	delete(g.isolated, 3)
	g.until(l, "installing", func() bool { return f.r.applying && f.r.job.install != nil })
	require.NotEqual(t, env.Never, f.r.applyDelay.until, "the follower is still delaying entries")

	g.now = f.r.applyDelay.until
	f.tick()
	require.Greater(t, f.r.Deadline(), g.now)
	g.until(l, "caught up", func() bool { return g.caughtUp(l) })
}
