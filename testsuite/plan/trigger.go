package plan

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
)

// Trigger is a state of the cluster that a fault waits for. These states last for milliseconds, so
// randomly drawn times rarely hit them.
type Trigger string

// The triggers. Any group can be in these states.
const (
	// DuringElection: a replica asks for votes.
	DuringElection Trigger = "election"
	// DuringTransfer: a leader transfers its leadership.
	DuringTransfer Trigger = "transfer"
	// DuringChange: a configuration is joint, or a learner awaits its promotion.
	DuringChange Trigger = "change"
	// DuringSnapshot: a follower needs a Raft snapshot, or is receiving one.
	DuringSnapshot Trigger = "snapshot"
	// DuringReception: a follower has staged a part of a Raft snapshot.
	DuringReception Trigger = "reception"
)

// Triggers lists all triggers.
var Triggers = []Trigger{DuringElection, DuringTransfer, DuringChange, DuringSnapshot, DuringReception}

func (m Trigger) valid() bool { return m == "" || slices.Contains(Triggers, m) }

// CounterTriggered counts the faults whose trigger occurred.
const CounterTriggered = "faults in a chosen moment"

// maxTriggerTimeouts is how many election timeouts a fault waits for its trigger at most.
const maxTriggerTimeouts = 20

// TriggerDeadline returns the time at which a fault begins although its trigger has not occurred. A
// fault never waits for more than half of the time until healing.
func (p *Plan) TriggerDeadline(f *Fault) time.Duration {
	return f.At + min(maxTriggerTimeouts*p.Settings.ElectionTimeout, (p.HealAt-f.At)/2)
}

// TriggerInterval returns the time between two checks for a trigger.
func (p *Plan) TriggerInterval() time.Duration {
	return max(p.Settings.ElectionTimeout/50, 100*time.Microsecond)
}

// drawTriggers gives some faults a trigger in every other plan, and adds the faults that lead to
// the rarest states.
func (p *Plan) drawTriggers(s *rand.Rand) {
	if s.IntN(2) != 0 {
		p.addTriggers()
	}
	p.drawLaggards(netsim.NewStream(p.Seed, "plan/laggards"))
	p.addFailedTransfers()
}

// addTriggers gives a third of the faults a trigger. The choice depends only on the fault itself,
// so adding faults does not change the triggers of the others.
func (p *Plan) addTriggers() {
	for i := range p.Faults {
		f := &p.Faults[i]
		if n := netsim.Derive(p.Seed, "plan/moment", uint64(f.At)); n%3 == 0 && f.Kind.Steps == nil && f.Kind.Class != ClassClient {
			f.During = Triggers[n/3%uint64(len(Triggers))]
			f.Concerned = n>>32%2 == 0 && f.Kind.Aim == AtNode && !f.Kind.Loses
		}
	}
}
