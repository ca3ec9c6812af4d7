package replica

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	// advanceInterval is how often a leader advances the lease time while the group has key leases
	// or keys with a TTL. It is half of what one command can add, so short delays lose no time.
	advanceInterval = machine.MaxAdvance / 2
	// overdueInterval replaces advanceInterval while more keys have expired than one command may
	// delete.
	overdueInterval = 10 * time.Millisecond
)

// leaseClock drives the state machine's lease time, by which key leases and TTLs expire. The leader
// measures the elapsed time on its own clock, and proposes it as a command (REP-20).
type leaseClock struct {
	*core
	state *machineState
	measured
}

// measured is how far the leader of a term has accounted for the time.
type measured struct {
	term uint64
	// until is the end of the last interval that was proposed.
	until env.Instant
	// proposed is set while a command is in flight.
	proposed bool
}

// deadline returns when the lease time must next advance. It cannot advance while the write barrier
// pauses writes.
func (c *leaseClock) deadline(paused bool) env.Instant {
	switch {
	case c.raft.Role() != raft.Leader || !c.state.leases.Any || c.proposed && c.term == c.raft.Term() || paused:
		return env.Never
	case c.state.leases.Overdue:
		return c.until.Add(overdueInterval)
	default:
		return c.until.Add(advanceInterval)
	}
}

// propose queues a command with the time that has elapsed in this leadership since the previous
// command, if one is due. Writes must not be paused.
func (c *leaseClock) propose(now env.Instant, q *writeQueue) {
	if c.raft.Role() != raft.Leader {
		return
	}
	term := c.raft.Term()
	if c.term != term {
		c.measured = measured{term: term, until: now}
	}
	if now < c.deadline(false) {
		return
	}
	cmd := machine.AppendCommand(nil, &machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(now.Sub(c.until))})
	c.until, c.proposed = now, true
	q.pushBack(cmd, advanceWriter{c, term})
}

// advanceWriter waits for a command that advances the lease time.
type advanceWriter struct {
	clock *leaseClock
	term  uint64
}

// Written implements Writer.
func (w advanceWriter) Written(*machine.Result) { w.finish() }

// WriteDropped implements Writer. The time in a dropped command is lost, which only makes key
// leases last longer.
func (w advanceWriter) WriteDropped(Drop) { w.finish() }

func (w advanceWriter) finish() {
	if w.clock.term == w.term {
		w.clock.proposed = false
	}
}
