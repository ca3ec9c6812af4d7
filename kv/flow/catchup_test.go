package flow

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// FLOW-6: a follower is 4,000 entries behind, and 1,000 can be written in a cycle without a pause.
func TestWritesPauseForAFollowerThatGainsFromIt(t *testing.T) {
	for name, c := range map[string]struct {
		// receives is per cycle. The follower always lacks the last inTransit entries.
		receives, inTransit uint64
		// lumpy is set if it acknowledges only in every second cycle.
		lumpy, overloaded bool
		longest           time.Duration
		catchesUp         bool
	}{
		"keeps pace":                   {receives: 1000, longest: shortestYield, catchesUp: true},
		"large messages":               {receives: 1000, lumpy: true, longest: shortestYield, catchesUp: true},
		"far away":                     {receives: 1000, inTransit: 200, longest: shortestYield, catchesUp: true},
		"fast":                         {receives: 1500, catchesUp: true},
		"half as fast":                 {receives: 500},
		"half as fast, under overload": {receives: 500, overloaded: true, longest: 937500 * time.Microsecond, catchesUp: true},
		"much slower, under overload":  {receives: 200, overloaded: true},
		"hangs":                        {overloaded: true},
	} {
		var catchUp CatchUp
		var pause, longest time.Duration
		l := Laggard{Node: 2, Commit: 4000}
		caughtUp := false
		for cycle := range uint64(60) {
			l.Commit += uint64(1000 * (CatchUpCycle - pause) / CatchUpCycle)
			acknowledged := c.receives
			if c.lumpy {
				acknowledged *= 2 * (cycle % 2)
			}
			l.Match = min(l.Match+acknowledged, l.Commit-c.inTransit)
			caughtUp = caughtUp || l.Match == l.Commit-c.inTransit
			var laggards []Laggard
			if l.Match < l.Commit {
				laggards = append(laggards, l)
			}
			pause = catchUp.NextPause(laggards, c.overloaded)
			longest = max(longest, pause)
		}
		require.Equal(t, c.catchesUp, caughtUp, name)
		require.InDelta(t, c.longest, longest, float64(5*ms), name)
		if c.receives >= 1000 && !c.lumpy {
			require.Zero(t, pause, name)
		}
	}
}

// FLOW-6: a follower lags by a round trip, which is just short of the lag that causes a pause.
func TestWritesDoNotPauseForOneLongLag(t *testing.T) {
	var catchUp CatchUp
	l := Laggard{Node: 2}
	for _, lag := range []uint64{550, 550, 700, 550, 700} {
		l.Commit += 1000
		l.Match = l.Commit - lag
		require.Zero(t, catchUp.NextPause([]Laggard{l}, false))
	}
	l.Commit += 1000
	l.Match += 1000
	require.Equal(t, shortestYield, catchUp.NextPause([]Laggard{l}, false), "the lag has lasted")
}
