package flow

import (
	"cmp"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// floorPeriod is the length of the periods of a Floor.
const floorPeriod = 5 * time.Second

// Floor is the lowest latency of the current and the previous period. It stands for the part of a
// latency that a smaller window would not remove. The zero value is ready for use.
type Floor struct {
	current, previous time.Duration
	periodEnd         env.Instant
}

// Add records a latency.
func (f *Floor) Add(now env.Instant, latency time.Duration) {
	if now >= f.periodEnd {
		f.previous = cmp.Or(f.current, latency)
		f.current = latency
		f.periodEnd = now.Add(floorPeriod)
	}
	f.current = min(f.current, latency)
}

// Raise forgets all lower latencies. It is for a window that cannot shrink any further, where the
// machine itself must have become slower.
func (f *Floor) Raise(latency time.Duration) {
	f.current = max(f.current, latency)
	f.previous = max(f.previous, latency)
}

// Value returns the lowest recent latency.
func (f *Floor) Value() time.Duration { return min(f.current, f.previous) }

// Explains reports whether a request can have this latency without a queue, merely because it has
// waited for the batch in progress. Such a latency is no reason to shrink a window.
func (f *Floor) Explains(latency time.Duration) bool { return latency <= f.Value()*17/8 }

// MinTarget returns the lowest target latency that leaves a window room to grow. A request may
// wait for one batch before its own, and both take longer as they get larger.
func (f *Floor) MinTarget() time.Duration { return 3 * f.Value() }
