package rules

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// maxTicks is how many ticks the same deadline may survive. A tick may hand its work to the next
// turn, so one is not enough.
const maxTicks = 8

type spinChecker struct {
	env *Env
	// overdue has the replicas whose deadline had passed at their last tick, and was still set after
	// the turn.
	overdue map[*replica.Replica]overdue
	jobs    map[*cluster.Member]*idleJobs
}

type overdue struct {
	deadline env.Instant
	ticks    int
}

// Spins checks that no node spins, which no client notices but which occupies a processor. A tick
// must handle what is due, and a node must not run job after job without making progress.
func Spins(e *Env) Checker {
	return &spinChecker{env: e, overdue: map[*replica.Replica]overdue{}, jobs: map[*cluster.Member]*idleJobs{}}
}

// AfterTurn implements TurnHook.
func (c *spinChecker) AfterTurn(m *cluster.Member) {
	c.checkJobs(m)
	tick, ticked := m.Ticked()
	if !ticked || m.Failed() != nil {
		return
	}
	for group := range m.Turned() {
		rep := m.Replica(group)
		if rep == nil || rep.Deadline() > tick {
			continue
		}
		o := c.overdue[rep]
		if o.deadline != rep.Deadline() {
			o = overdue{deadline: rep.Deadline()}
		}
		o.ticks++
		c.overdue[rep] = o
		if o.ticks > maxTicks {
			c.env.Broken("busy-loop", group, m.Number, "the deadline of replica %d passed %v ago, and %d ticks have not moved it",
				rep.ID(), time.Duration(tick-o.deadline), o.ticks)
		}
	}
}
