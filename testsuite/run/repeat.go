package run

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Names of the counters that show how much help the faults needed.
const (
	counterRepeats  = "faults repeated"
	counterOvertime = "runs with overtime"
)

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
		active := slices.ContainsFunc(g.attempts, func(a *plan.ActiveFault) bool { return !a.Over })
		if g.waiting == 0 && !active && g.repeats < maxEarlyRepeats && n.cluster.Leader() != 0 {
			r.repeat(g)
		}
	}
	n.world.After(n.plan.Settings.ElectionTimeout, r.watch)
}

// repeat repeats one of a goal's faults. They take turns.
func (r *repeater) repeat(g *goal) {
	if g.changes || len(g.attempts) == 0 {
		return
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
}

// overtime postpones healing, for at most Plan.Overtime, while a goal is unmet. The planned faults
// end, since they may be what keeps the cluster from working. Pending changes, the conditions of
// the network and the disks, and a light load continue. It reports whether the run continues.
func (r *repeater) overtime() bool {
	if !r.unmet() {
		return true
	}
	n := r.nemesis
	n.evidence.Add(counterOvertime, 1)
	for _, a := range slices.Clone(n.active) {
		if !a.Kind.Changes() {
			n.end(a)
		}
	}
	// Repeats come in rounds, with a pause in which each node can report to the placement driver.
	timeout := n.plan.Settings.ElectionTimeout
	pause := timeout
	if n.plan.Sharded() {
		pause += n.plan.Sharding.ReportEvery
	}
	limit, lastFault := n.world.Now().Add(n.plan.Overtime), n.world.Now()
	for n.world.Now() < limit && r.unmet() {
		if slices.ContainsFunc(n.active, func(a *plan.ActiveFault) bool { return !a.Kind.Changes() }) {
			lastFault = n.world.Now()
		} else {
			r.nextRound(n.world.Now() > lastFault.Add(pause))
		}
		if !r.work(timeout / 2) {
			return false
		}
	}
	return true
}

// nextRound restarts the nodes that are down. If the pause is over and each group has a leader, it
// repeats a fault of each goal.
func (r *repeater) nextRound(pauseOver bool) {
	n := r.nemesis
	for number := 1; number <= n.plan.Machines(); number++ {
		n.Revive(number)
	}
	if !pauseOver || slices.ContainsFunc(n.cluster.Groups(), func(g raft.GroupID) bool { return n.cluster.LeaderOf(g) == 0 }) {
		return
	}
	for _, g := range r.goals {
		r.repeat(g)
	}
}

// work lets time pass while the clients write, and reports whether the run continues.
func (r *repeater) work(d time.Duration) bool {
	const bursts = 3
	for range bursts {
		if r.nemesis.clients.Prolong(); !r.nemesis.pass(d / bursts) {
			return false
		}
	}
	return true
}
