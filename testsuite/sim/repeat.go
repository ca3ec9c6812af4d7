package sim

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// counterRepeats counts the faults that were repeated because they had no effect.
const counterRepeats = "faults repeated"

// maxEarlyRepeats limits the repeats of one goal before Plan.HealAt, so that a kind which cannot
// have an effect does not dominate the run.
const maxEarlyRepeats = 4

// goal is a counter that must be positive in a conclusive run (RUN-3), with the faults that can
// raise it.
type goal struct {
	counter string
	// changes is set for changes of members and nodes, which stay active until they are done.
	changes bool
	// waiting counts the planned faults that have not begun.
	waiting int
	// attempts holds the latest attempt of each planned fault that has begun.
	attempts []*plan.ActiveFault
	repeats  int
}

// repeater repeats faults until each goal of a plan with Overtime is met (RUN-6). It never changes
// what counts as an effect.
type repeater struct {
	nemesis *nemesis
	// goals are the goals that were not met when they were last checked.
	goals []*goal
}

func newRepeater(n *nemesis) *repeater {
	r := &repeater{nemesis: n}
	for i := range n.plan.Faults {
		f := &n.plan.Faults[i]
		if n.plan.Overtime == 0 || f.At >= n.plan.HealAt {
			continue
		}
		g := r.goalOf(f.Kind)
		if g == nil {
			g = &goal{counter: f.Kind.RequiredCounter(), changes: f.Kind.Changes()}
			r.goals = append(r.goals, g)
		}
		g.waiting++
	}
	return r
}

func (r *repeater) goalOf(kind plan.FaultKind) *goal {
	counter := kind.RequiredCounter()
	if i := slices.IndexFunc(r.goals, func(g *goal) bool { return g.counter == counter }); i >= 0 {
		return r.goals[i]
	}
	return nil
}

// began records the start of a planned fault.
func (r *repeater) began(a *plan.ActiveFault) {
	if g := r.goalOf(a.Kind); g != nil {
		g.waiting--
		g.attempts = append(g.attempts, a)
	}
}

// unmet drops the goals that are met, and reports whether any remain.
func (r *repeater) unmet() bool {
	r.goals = slices.DeleteFunc(r.goals, func(g *goal) bool {
		return r.nemesis.evidence.Count(g.counter) > 0 ||
			slices.ContainsFunc(g.attempts, func(a *plan.ActiveFault) bool { return !a.Over && effectsOf(a) > 0 })
	})
	return len(r.goals) > 0
}

// watch repeats, until Plan.HealAt, the faults of each goal whose planned faults have all ended
// without an effect. These repeats overlap with the plan's other faults.
func (r *repeater) watch() {
	n := r.nemesis
	if n.world.Now() >= env.Instant(n.plan.HealAt) || !r.unmet() {
		return
	}
	for _, g := range r.goals {
		if g.waiting == 0 && g.repeats < maxEarlyRepeats && n.cluster.Leader() != 0 {
			r.repeat(g)
		}
	}
	n.world.After(n.plan.Settings.ElectionTimeout, r.watch)
}

// repeat repeats one of a goal's faults, which take turns, and reports whether it did. It does not
// while one of them is still active.
func (r *repeater) repeat(g *goal) bool {
	if g.changes || len(g.attempts) == 0 || slices.ContainsFunc(g.attempts, func(a *plan.ActiveFault) bool { return !a.Over }) {
		return false
	}
	n, i := r.nemesis, g.repeats%len(g.attempts)
	missed, hit := g.attempts[i], 0
	if !missed.Idle {
		hit = missed.Target
	}
	faults := n.plan.Repeat(missed.Fault, hit, g.repeats, time.Duration(n.world.Now()))
	g.attempts[i] = n.start(&faults[0], 0)
	for j := range faults[1:] {
		n.start(&faults[1+j], 0)
	}
	g.repeats++
	n.evidence.Add(counterRepeats, 1)
	return true
}

// overtime postpones healing while a goal is unmet, and reports whether the run continues.
func (r *repeater) overtime() bool { return !r.unmet() || newOvertime(r).run() }
