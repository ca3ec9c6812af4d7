package flow

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// emptyJobShare keeps the empty jobs of a FixedDelay below an eighth of the time.
const emptyJobShare = 8

// FixedDelay is the time that a job takes however little work it has, such as a sync of a disk
// (FLOW-3). It is measured with empty jobs, because only those tell a machine that has become slow
// from a batch that was large. The zero value is ready for use.
type FixedDelay struct {
	value time.Duration
	// last is the duration of the last job, and measuredAt is when the last empty one began.
	last       time.Duration
	measuredAt env.Instant
}

// Value returns the delay.
func (d *FixedDelay) Value() time.Duration { return d.value }

// Observe records a job that has just ended.
func (d *FixedDelay) Observe(took time.Duration, empty bool) {
	d.last = took
	d.value = min(d.value, took)
	if empty {
		d.value = took
	}
}

// StartsEmptyJob reports whether the caller should now start an empty job, because the delay does
// not explain the duration of the last one. That is rare unless the machine is slow or overloaded.
func (d *FixedDelay) StartsEmptyJob(now env.Instant) bool {
	explained := d.last <= 2*d.value+queueDelay/10
	if explained || now.Sub(d.measuredAt) < max(time.Second, emptyJobShare*d.value) {
		return false
	}
	d.measuredAt = now
	return true
}
