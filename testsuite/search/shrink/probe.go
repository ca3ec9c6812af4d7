package shrink

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// hurriedSteps bounds the check of a history while shrinking. Most need some thousands of steps;
// one that needs more costs as much as hundreds of runs, and is hard to read anyway.
const hurriedSteps = 200_000

// Simulation is the Probe that executes plans in the simulation, with the cheap check if that shows
// the violation of this plan.
func Simulation(p *plan.Plan) Probe {
	patient := simulation(linear.Options{})
	hurried := simulation(linear.Options{MaxSteps: hurriedSteps})
	if hurried(p) != patient(p) {
		return patient
	}
	return hurried
}

// simulation is a Probe with bounds for the check of the history.
func simulation(bounds linear.Options) Probe {
	return func(p *plan.Plan) (s Sighting) {
		defer func() {
			// The testbed failed at a plan that no seed draws. That is not the violation.
			if broken := recover(); broken != nil {
				s = Sighting{Fingerprint: fmt.Sprintf("testbed/%.60v", broken)}
			}
		}()
		r := sim.Execute(p, sim.Options{Linear: bounds})
		s.TraceHash = r.TraceHash
		if v := r.Verdict.Violations; len(v) > 0 {
			s.Fingerprint, s.At = v[0].Fingerprint, time.Duration(v[0].At)
		}
		return s
	}
}
