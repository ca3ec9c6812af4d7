package plan

import (
	"math/rand/v2"
	"slices"

	"github.com/holdfastdb/holdfast/netsim"
)

// Moment is a state of the cluster that a fault waits for. Few of the times that a plan draws would
// hit one: it lasts for milliseconds.
type Trigger string

// The moments, in any group.
const (
	// DuringElection: a replica asks for votes.
	DuringElection Trigger = "election"
	// DuringTransfer: a leader hands over its leadership.
	DuringTransfer Trigger = "transfer"
	// DuringChange: a configuration is joint, or a learner awaits its promotion.
	DuringChange Trigger = "change"
	// DuringSnapshot: a follower needs one, or is receiving it.
	DuringSnapshot Trigger = "snapshot"
)

// Moments are all moments.
var Triggers = []Trigger{DuringElection, DuringTransfer, DuringChange, DuringSnapshot}

func (m Trigger) valid() bool { return m == "" || slices.Contains(Triggers, m) }

// drawMoments lets some faults wait for a moment, in every other plan. It depends on each fault
// alone, so that a plan with more faults has the same moments.
func (p *Plan) drawTriggers(s *rand.Rand) {
	if s.IntN(2) == 0 {
		return
	}
	for i := range p.Faults {
		f := &p.Faults[i]
		if n := netsim.Derive(p.Seed, "plan/moment", uint64(f.At)); n%3 == 0 && f.Kind.Steps == nil && f.Kind.Class != ClassClient {
			f.During = Triggers[n/3%uint64(len(Triggers))]
			f.Concerned = n>>32%2 == 0 && f.Kind.Aim == AtNode && !f.Kind.Loses
		}
	}
}
