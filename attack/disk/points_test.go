package disk

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestNumbersInNamesAreIgnored(t *testing.T) {
	for name, want := range map[string]string{
		"000012.log": "#.log", "base/5/16384_fsm": "base/#/#_fsm", "wal/00000001000000A3": "wal/#", "node12.dead": "node#.dead",
		"0000-00af.wal.tmp (deleted)": "#-#.wal.tmp",
	} {
		require.Equal(t, want, pattern(name))
	}
}

// The program commits with two syncs of one file every 10 ms, and compacts after 40 commits of a
// life. It also has a call that it makes only once.
func TestCrashesReachEverySiteAndBothSyncsOfACommit(t *testing.T) {
	p, random, now := &points{}, rand.New(rand.NewPCG(1, 0)), time.Unix(0, 0)
	p.running, p.serving = true, true
	p.observe("create", "once", false, now)
	hits, crashes := map[string]int{}, 0
	for end := now.Add(20 * time.Second); now.Before(end); crashes++ {
		p.running, p.serving, now = true, true, now.Add(100*time.Millisecond)
		p.armed = p.newTrigger(PowerLoss, now, random.IntN)
		call := func(step, kind, file string) {
			if !p.stalled && p.stopsAt(p.observe(kind, file, kind == "sync", now), true, now) {
				hits[step]++
			}
		}
		for commit := 1; !p.due(now); commit, now = commit+1, now.Add(10*time.Millisecond) {
			call("write", "write", "db")
			call("first sync", "sync", "db")
			call("second sync", "sync", "db")
			if commit%40 == 0 {
				call("sync of the compaction", "sync", "new")
				call("rename", "rename", "new")
			}
		}
		p.exited()
	}
	require.Len(t, hits, 5, hits)
	require.Greater(t, hits["first sync"]+hits["second sync"], 2*hits["write"], "a power loss prefers syncs")
	require.Greater(t, crashes, 40, "waiting for rare sites leaves time for many crashes")
}

func TestACrashAtTheStartWaitsForNoSiteOnceTheProgramServes(t *testing.T) {
	p, now := &points{running: true}, time.Unix(0, 0)
	p.observe("create", "once", false, now)
	p.exited()
	p.armed, p.running = p.newTrigger(KillAtStart, now, func(int) int { return 0 }), true
	require.False(t, p.due(now.Add(patience+grace)))
	p.serves(now.Add(patience))
	require.True(t, p.due(now.Add(patience+2*grace)))
}
