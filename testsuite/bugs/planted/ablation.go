package planted

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/backups"
)

// Ablation says which parts of the testbed are needed to find a mutant. Each experiment removes one
// part, and tries at most Seeds seeds.
type Ablation struct {
	Seeds uint64 `json:"seeds"`
	// Needs are the classes of faults without which it was not found.
	Needs []plan.Class `json:"needs,omitempty"`
	// Others is the fingerprint that found it without the oracle that found it first, or "".
	Others string `json:"others,omitempty"`
	// Outside is the fingerprint that found it by what clients and operators see, or "".
	Outside string `json:"outside,omitempty"`
}

// outside are the oracles that do not look into nodes.
var outside = []string{linear.Oracle, txn.Oracle, verdict.OracleLiveness, sim.OracleRouting, backups.Oracle, sim.OracleCrash}

// Each experiment tries seedFactor times the seeds that the mutant first needed, plus enough.
const (
	seedFactor = 4
	enough     = 50
)

// AblationTime is the time limit for each experiment on a scoreboard.
const AblationTime = 5 * time.Second

// Ablate runs the experiments in the current program, which must have found its mutant in task t.
func Ablate(found *hunt.Report, t *Task) *Ablation {
	first := found.Found.Plan
	if first == nil {
		first = t.Draw(found.Found.Seed)
	}
	a := &ablator{task: t, first: first, seeds: seedFactor*found.Runs + enough}
	out := &Ablation{Seeds: a.seeds}
	for _, class := range append(plan.Classes(), plan.ClassQuirk) {
		if a.find(func(p *plan.Plan) *plan.Plan { return p.Without(class) }, nil) == "" {
			out.Needs = append(out.Needs, class)
		}
	}
	out.Others = a.find(nil, func(oracle string) bool {
		// Porcupine checks the same property as our own checker, so it does not count as another oracle.
		return oracle == found.Found.Oracle || (oracle == sim.OraclePorcupine && found.Found.Oracle == linear.Oracle)
	})
	out.Outside = a.find(nil, func(oracle string) bool { return !slices.Contains(outside, oracle) })
	return out
}

// ablator hunts without a part of the testbed.
type ablator struct {
	task  *Task
	seeds uint64
	// first is the plan that found the mutant first.
	first *plan.Plan
}

// find returns the fingerprint by which the mutant is found, or "". It tries the first run, then
// others, which seeds alone make.
func (a *ablator) find(edit func(*plan.Plan) *plan.Plan, without func(oracle string) bool) string {
	if edit == nil {
		edit = func(p *plan.Plan) *plan.Plan { return p }
	}
	mute := func(oracle string) bool { return a.task.Oracles.Mutes(oracle) || without != nil && without(oracle) }
	draw := func(seed uint64) *plan.Plan { return edit(a.task.Draw(seed)) }
	if res := sim.Execute(edit(a.first), sim.Options{Mute: mute}); len(res.Verdict.Violations) > 0 {
		return res.Verdict.Violations[0].Fingerprint
	}
	stop := make(chan struct{})
	timer := time.AfterFunc(a.task.Ablate, func() { close(stop) })
	defer timer.Stop()
	r := hunt.Run(hunt.Options{From: a.task.From, Seeds: a.seeds, Workers: 1, Plan: draw, Mute: mute, Stop: stop})
	if r.Found == nil {
		return ""
	}
	return r.Found.Fingerprint
}
