package front

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// While a follower cannot catch up, the node starts no writes for pauseFor of each pauseEvery
// (NODE-42). All partitions pause together, because they share the links. A much shorter pause
// would end before the writes in flight have.
const (
	pauseFor   = 500 * time.Millisecond
	pauseEvery = 3 * pauseFor
)

// PauseForFollower begins a pause of writes, unless the last one was too recent.
func (f *Front) PauseForFollower(now env.Instant) {
	if now.Sub(f.pausedAt) >= pauseEvery {
		f.pausedAt = now
		f.writeLoad.paused = true
	}
}

// pauseEnd returns when the current pause ends, or env.Never.
func (f *Front) pauseEnd() env.Instant {
	if !f.writeLoad.paused {
		return env.Never
	}
	return f.pausedAt.Add(pauseFor)
}

func (f *Front) resume() {
	f.writeLoad.paused = false
	f.writes.finishedSome = true
	f.txns.finishedSome = true
}
