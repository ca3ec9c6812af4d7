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
	// changeAt is when the cycle ends or its pause begins.
	changeAt env.Instant
}

// deadline returns changeAt, except in a cycle without a pause, which is not worth a timer.
func (p *followerPauses) deadline() env.Instant {
	if p.length == 0 {
		return env.Never
	}
	return p.changeAt
}

// pauseForFollowers begins and ends the pauses.
func (f *Front) pauseForFollowers(now env.Instant) {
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
	p.changeAt = p.cycleEnd.Add(-p.length)
	if now >= p.changeAt {
		f.writeLoad.paused = true
		p.changeAt = p.cycleEnd
	}
}
