package front

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/flow"
)

// followerPauses carries out the pauses of writes that flow.CatchUp asks for (NODE-42).
type followerPauses struct {
	flow.CatchUp
	// The current cycle ends at cycleEnd, after a pause of this length.
	cycleEnd env.Instant
	length   time.Duration
}

// pauseForFollowers begins and ends the pauses, and returns when it must be called again.
func (f *Front) pauseForFollowers(now env.Instant) env.Instant {
	p := &f.pauses
	if now >= p.cycleEnd {
		var laggards []flow.Laggard
		for r := range f.Replicas.All() {
			laggards = r.Membership().AppendLaggards(laggards)
		}
		p.length = p.NextPause(laggards, f.writes.waiting+f.txns.waiting+f.large.waitingBytes > 0)
		p.cycleEnd = now.Add(flow.CatchUpCycle)
		if f.writeLoad.paused {
			f.writeLoad.paused = false
			f.writes.finishedSome = true
			f.txns.finishedSome = true
		}
	}
	switch begin := p.cycleEnd.Add(-p.length); {
	case p.length == 0:
		return env.Never
	case now < begin:
		return begin
	}
	f.writeLoad.paused = true
	return p.cycleEnd
}
