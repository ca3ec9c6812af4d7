package replica

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	// advanceInterval is how often a leader advances the lease time while the group has key leases
	// or keys with a TTL, but no writes and nothing that expires. It bounds the time that is lost
	// in an election. It is half of what one command can add, so short delays lose no time.
	advanceInterval = machine.MaxAdvance / 2
	// sweepInterval is the least time between two commands that delete expired keys, so that keys
	// with different deadlines share log entries.
	sweepInterval = machine.LeaseResolution
	// overdueInterval replaces sweepInterval while more keys have expired than one command may
	// delete.
	overdueInterval = 10 * time.Millisecond
	// minSweep and maxSweep bound the expired keys that one command deletes. Partitions share the
	// apply lanes, so a write may wait for one sweep of every partition. Sweeps therefore grow only
	// while keys are left over and the lane serves them within slowSweep.
	minSweep, maxSweep = 128, 1024
	slowSweep          = 10 * time.Millisecond
)

// leaseClock drives the state machine's lease time, by which key leases and TTLs expire. The leader
// measures the elapsed time on its own clock, and proposes it as a command (REP-20) on three
// occasions: when something is due to expire, ahead of writes that might start a TTL, and
// periodically.
//
// A TTL starts at the current lease time, which lags behind the leader's clock, so the next advance
// includes time from before the write. Every TTL has a margin for that, and the advance ahead of
// writes keeps the margin small. That advance shares their sync. It precedes all kinds of writes,
// so that no new operation can forget the rule.
type leaseClock struct {
	*core
	state  *machineState
	levels *Levels
	measured
	// seen is the applied lease time when this replica last looked, and seenAt is since when that
	// lease time has been the latest of a running clock.
	seen   time.Duration
	seenAt env.Instant
}

// measured is how far the leader of a term has accounted for the time.
type measured struct {
	term uint64
	// running is set while the applied state has something that expires.
	running bool
	// until is the end of the last interval that was proposed.
	until env.Instant
	// inFlight is the time in the commands that are proposed but not applied.
	inFlight time.Duration
	// sweeping is set while a command that deletes expired keys is in flight, and swept is when the
	// last one was proposed. Only one is in flight at a time, so that a write waits for at most one
	// sweep of its partition, however many keys have expired.
	sweeping bool
	swept    env.Instant
	// budget is the size of the next sweep. justSwept is set until it has been adapted to the last.
	budget    int
	justSwept bool
}

// deadline returns when the next sweep is due. The lease time cannot advance while the write
// barrier pauses writes.
func (c *leaseClock) deadline(paused bool) env.Instant {
	switch {
	case c.raft.Role() != raft.Leader || !c.state.leases.Any || paused:
		return env.Never
	case c.term != c.raft.Term() || !c.running:
		return c.now
	case c.sweeping:
		return env.Never
	case c.state.leases.Overdue:
		return c.swept.Add(overdueInterval)
	}
	wait := min(c.state.nextExpiry-c.state.leaseTime-c.inFlight, advanceInterval)
	return max(c.until.Add(wait), c.swept.Add(sweepInterval))
}

// propose queues a command with the time that has elapsed in this leadership since the previous
// command, if one is needed. It must be called before the queued writes are proposed, and writes
// must not be paused. applySince is when the last apply job was submitted.
func (c *leaseClock) propose(now, applySince env.Instant, q *writeQueue) {
	if c.raft.Role() != raft.Leader {
		return
	}
	if term := c.raft.Term(); c.term != term {
		c.measured = measured{term: term}
	}
	// The clock starts only once the first TTL is applied. The writes that were proposed until then
	// need no advance ahead of them, because no time from before their proposal is ever counted.
	if !c.running {
		c.until = now
	}
	c.running = c.state.leases.Any
	if !c.running {
		return
	}
	c.adaptBudget(now.Sub(applySince))
	sweep := now >= c.deadline(false)
	if !sweep && !c.isStaleFor(now, q) {
		return
	}
	w := advanceWriter{clock: c, term: c.term, from: c.until, elapsed: min(now.Sub(c.until), machine.MaxAdvance), sweep: sweep}
	c.until = now
	c.inFlight += w.elapsed
	budget := 0
	if sweep {
		c.sweeping, c.swept, budget = true, now, c.budget
	}
	q.pushFront(machine.AppendCommand(nil, machine.AdvanceCommand(w.elapsed, budget)), w)
}

// adaptBudget sets the size of the next sweep. took is the duration of the last apply job,
// including its wait for the lane.
func (c *leaseClock) adaptBudget(took time.Duration) {
	switch {
	case !c.justSwept:
	case c.state.leases.Overdue && took < slowSweep:
		c.budget *= 2
	default:
		c.budget /= 2
	}
	c.budget, c.justSwept = min(max(c.budget, minSweep), maxSweep), false
}

// isStaleFor reports whether the lease time lags too far for the queued writes, any of which may
// start a TTL. Below LevelBounds every TTL has a margin that covers the lag.
func (c *leaseClock) isStaleFor(now env.Instant, q *writeQueue) bool {
	if len(q.commands) == 0 || now.Sub(c.until) <= machine.LeaseResolution {
		return false
	}
	level, known := c.levels.Required()
	return level >= feature.LevelBounds || !known
}

// observe notes when the applied lease time changes.
func (c *leaseClock) observe(now env.Instant) {
	if c.seen != c.state.leaseTime {
		c.seen, c.seenAt = c.state.leaseTime, now
	}
	if !c.state.leases.Any {
		c.seen = 0 // no lease time is 0, so the first TTL counts as a change
	}
}

// TTLAt corrects a remaining TTL that a reader has just found for the time that has passed since
// the lease time last advanced. It must be called from Reader.ReadDone.
func (r *Replica) TTLAt(now env.Instant, ttl time.Duration) time.Duration {
	if ttl == 0 || r.level < feature.LevelBounds {
		return ttl
	}
	r.leaseClock.observe(now)
	return max(ttl-min(now.Sub(r.leaseClock.seenAt), advanceInterval), time.Millisecond)
}

// LeaseTime returns the applied lease time, and whether the leader has to advance it now: something
// expires, and writes are not paused.
func (r *Replica) LeaseTime() (leaseTime time.Duration, runs bool) {
	return r.leaseTime, r.leases.Any && !r.barrier.active()
}

// MeasureNextExpiry calls the state machine's method of that name. It is meant for tests, and must
// not be called while the apply job runs.
func (r *Replica) MeasureNextExpiry() (time.Duration, error) { return r.machine.MeasureNextExpiry() }

// advanceWriter waits for a command that advances the lease time.
type advanceWriter struct {
	clock *leaseClock
	term  uint64
	// from is the start of the interval that the command accounts for.
	from    env.Instant
	elapsed time.Duration
	sweep   bool
}

// Written implements Writer.
func (w advanceWriter) Written(*machine.Result) { w.finish() }

// WriteDropped implements Writer. A command that the Raft core rejected, in the turn that queued
// it, leaves its time to the next command. Otherwise the time is lost, which only makes key leases
// last longer.
func (w advanceWriter) WriteDropped(why Drop) {
	w.finish()
	if why == Overloaded {
		w.clock.until = w.from
	}
}

func (w advanceWriter) finish() {
	if c := w.clock; c.term == w.term {
		c.inFlight -= w.elapsed
		if w.sweep {
			c.sweeping, c.justSwept = false, true
		}
	}
}
