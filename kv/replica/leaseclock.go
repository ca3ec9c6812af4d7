package replica

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// advanceEvery is how often a leader adds the time that has passed to the lease time, if the group
// has leases. It is half of what one command can add, so that nothing is lost to short delays.
const advanceEvery = machine.MaxAdvance / 2

// overdueEvery is how often it does so while there is more to delete than one command may.
const overdueEvery = 10 * time.Millisecond

// measured is the time that a leader has measured (REP-20).
type measured struct {
	// term is that of the leadership, and until the time up to which it was proposed.
	term  uint64
	until env.Instant
	// proposed: a command is on its way.
	proposed bool
}

// HasLeases reports whether the group has leases.
func (r *Replica) HasLeases() bool { return r.leases.Any }

// advanceAt is when the lease time must advance.
func (r *Replica) advanceAt() env.Instant {
	switch m := &r.measured; {
	case r.raft.Role() != raft.Leader || !r.leases.Any || m.proposed && m.term == r.raft.Term() || r.gate.snapshot != 0:
		return env.Never
	default:
		return m.until.Add(r.advancePause())
	}
}

func (r *Replica) advancePause() time.Duration {
	if r.leases.Overdue {
		return overdueEvery
	}
	return advanceEvery
}

// proposeAdvance proposes the time that has passed since the last time, in this leadership.
func (r *Replica) proposeAdvance(now env.Instant) {
	if r.raft.Role() != raft.Leader {
		return
	}
	m, term := &r.measured, r.raft.Term()
	if m.term != term {
		*m = measured{term: term, until: now}
	}
	if now < r.advanceAt() {
		return
	}
	cmd := machine.AppendCommand(nil, &machine.Command{Kind: machine.CmdAdvance, Seq: uint64(now.Sub(m.until))})
	m.until, m.proposed = now, true
	r.writeBytes += len(cmd)
	r.proposals = append(r.proposals, cmd)
	r.proposers = append(r.proposers, advancing{r, term})
}

// advancing waits for the command.
type advancing struct {
	replica *Replica
	term    uint64
}

// Written implements Writer.
func (w advancing) Written(*machine.Result) { w.WriteDropped(0) }

// WriteDropped implements Writer. Time that was not added is lost: leases then last longer.
func (w advancing) WriteDropped(Drop) {
	if m := &w.replica.measured; m.term == w.term {
		m.proposed = false
	}
}
