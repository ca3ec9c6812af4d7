package replica

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// applyDelay lets a follower apply committed entries in larger batches (REP-17). Every engine batch
// also writes the applied index and the sessions, so one entry costs about as much as many.
type applyDelay struct {
	*core
	delay time.Duration
	// until is when the delayed entries are applied, or Never if there are none.
	until env.Instant
	// released is the last entry that has waited long enough.
	released uint64
}

// holds reports whether the committed entries after applied should wait for more.
func (d *applyDelay) holds(now env.Instant, applied uint64, readsPending bool) bool {
	committed := d.raft.Applicable()
	if applied >= committed || d.raft.Role() == raft.Leader || readsPending {
		d.until = env.Never
		return false
	}
	if applied < d.released {
		// The released entries need another job, because they exceeded MaxApplyBytes or the state
		// went back. No tick can start it sooner, so an earlier deadline must not stay due.
		d.until = env.Never
		return false
	}
	if d.until == env.Never {
		d.until = now.Add(min(d.delay, d.electionTimeout))
	}
	if now < d.until && !d.batchFull(applied, committed) {
		return true
	}
	d.until, d.released = env.Never, committed
	return false
}

// deadline returns when the delay needs a tick. It needs none while an apply job runs, which may be
// the installation of a Raft snapshot: a tick could not start another job, and the end of the job
// brings a turn anyway.
func (d *applyDelay) deadline(applying bool) env.Instant {
	if applying {
		return env.Never
	}
	return d.until
}

// batchFull reports whether enough entries are waiting, or some of them are no longer in memory.
func (d *applyDelay) batchFull(applied, committed uint64) bool {
	waiting := committed - applied
	if d.delay <= 0 || d.limits.Observer.If(limit.ApplyBatchEntries, waiting >= uint64(d.limits.BatchEntries)) {
		return true
	}
	entries, ok := d.raft.Slice(applied+1, committed, d.limits.BatchBytes)
	return !ok || d.limits.Observer.If(limit.ApplyBatchBytes, uint64(len(entries)) < waiting)
}
