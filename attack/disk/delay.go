package disk

import (
	"math"
	"slices"
	"time"
)

// Forever is the delay of syncs that hang.
const Forever time.Duration = math.MaxInt64

// syncDelay is the state of one call of DelaySyncs.
type syncDelay struct {
	duration time.Duration
	syncs    int
}

// DelaySyncs makes each sync wait before it begins, in this program and in later ones. If several
// delays overlap, the longest one applies. The returned function ends the delay, also for the syncs
// that are waiting, and returns the number of syncs that were delayed.
func (d *Disk) DelaySyncs(duration time.Duration) (end func() (syncs int)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delay := &syncDelay{duration: duration}
	d.delays = append(d.delays, delay)
	return func() int {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.delays = slices.DeleteFunc(d.delays, func(other *syncDelay) bool { return other == delay })
		return delay.syncs
	}
}

// delayPoll bounds the time for which a sync still waits after its delay was ended.
const delayPoll = 20 * time.Millisecond

// syncPause returns how long to postpone a sync that has waited for some time, or 0 for no pause.
func (d *Disk) syncPause(waited time.Duration) time.Duration {
	var left time.Duration
	for _, delay := range d.delays {
		// A sync counts when it arrives. A new delay may also catch one that is waiting already.
		if waited == 0 || delay.syncs == 0 && waited < delay.duration {
			delay.syncs++
		}
		left = max(left, delay.duration-waited)
	}
	return min(left, delayPoll)
}
