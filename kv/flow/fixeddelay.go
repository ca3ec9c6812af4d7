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
	// unexplained is set if the last job took much longer. measuredAt is when the last empty one
	// began.
	unexplained bool
	measuredAt  env.Instant
}

// Value returns the delay.
func (d *FixedDelay) Value() time.Duration { return d.value }

// Observe records a job that has just ended.
func (d *FixedDelay) Observe(took time.Duration, empty bool) {
	if empty || took < d.value {
		d.value = took
	}
	d.unexplained = took > 2*d.value+queueDelay/10
}

// StartsEmptyJob reports whether the caller should now start an empty job, because the delay does
// not explain the duration of the last one. That is rare unless the machine is slow or overloaded.
func (d *FixedDelay) StartsEmptyJob(now env.Instant) bool {
	if !d.unexplained || now.Sub(d.measuredAt) < max(time.Second, emptyJobShare*d.value) {
		return false
	}
	d.measuredAt = now
	return true
}
