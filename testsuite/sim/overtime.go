package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Names of the counters of overtime.
const (
	counterOvertime    = "runs with overtime"
	counterInterrupted = "changes interrupted in overtime"
)

// looksPerOperation is how often the cluster is checked for a change in progress between two
// operations of the clients. A joint configuration lasts only for a round trip.
const looksPerOperation = 8

// overtime is the time from Plan.HealAt until each goal is met, at most Plan.Overtime. The planned
// faults end, since they may be what keeps the cluster from working. Pending changes, the
// conditions of the network and the disks, and a light load continue. Repeated faults come in
// rounds.
type overtime struct {
	repeater *repeater
	nemesis  *nemesis
	random   *rand.Rand
	// pause is the time between two rounds, in which each node can report to the placement driver.
	pause time.Duration
	// lastFault is when a fault of a round was last seen active.
	lastFault env.Instant
	// interruption is a fault that waits for a change in progress, so that changes which could not
	// begin under the planned faults still meet one. It may be nil.
	interruption *plan.Fault
	// notBefore is the earliest end.
	notBefore env.Instant
}

func newOvertime(r *repeater) *overtime {
	n := r.nemesis
	o := &overtime{
		repeater: r, nemesis: n, random: netsim.NewStream(n.plan.Seed, "overtime"),
		pause: n.plan.Settings.ElectionTimeout, lastFault: n.world.Now(),
	}
	if n.plan.Sharded() {
		o.pause += n.plan.Sharding.ReportEvery
	}
	if o.awaitsChanges() {
		o.interruption = n.plan.Interruption()
	}
	return o
}

func (o *overtime) awaitsChanges() bool {
	return slices.ContainsFunc(o.repeater.goals, func(g *goal) bool { return g.changes })
}

// run reports whether the run continues.
func (o *overtime) run() bool {
	n := o.nemesis
	n.evidence.Add(counterOvertime, 1)
	for _, a := range slices.Clone(n.active) {
		if !n.lasts(a) {
			n.end(a)
		}
	}
	for limit := n.world.Now().Add(n.plan.Overtime); n.world.Now() < limit; {
		if !o.repeater.unmet() && n.world.Now() >= o.notBefore {
			break
		}
		if o.interruption != nil && o.awaitsChanges() {
			o.notBefore = n.world.Now().Add(o.pause) // for the moves that follow a change of nodes
		}
		o.nextRound()
		if !o.work() {
			return false
		}
	}
	return true
}

// calm reports whether no fault of a round has been active for a pause.
func (o *overtime) calm() bool { return o.nemesis.world.Now() > o.lastFault.Add(o.pause) }

// nextRound does nothing during a round. Otherwise it restarts the nodes that are down, and begins
// a round once the pause is over and each group has a leader.
func (o *overtime) nextRound() {
	n := o.nemesis
	if slices.ContainsFunc(n.active, func(a *plan.ActiveFault) bool { return !n.lasts(a) }) {
		o.lastFault = n.world.Now()
		return
	}
	for number := 1; number <= n.plan.Machines(); number++ {
		n.Revive(number)
	}
	o.finishUpgrade()
	if !o.calm() || slices.ContainsFunc(n.cluster.Groups(), func(g raft.GroupID) bool { return n.cluster.LeaderOf(g) == 0 }) {
		return
	}
	for _, g := range o.repeater.goals {
		if o.repeater.repeat(g) {
			o.lastFault = n.world.Now()
		}
	}
}

// finishUpgrade gives all nodes the current program if the old one may keep an initial member out
// of the cluster, or if a change is still pending after a quarter of the overtime. A forced drain
// needs a feature level, which a node that was rolled back blocks.
func (o *overtime) finishUpgrade() {
	n := o.nemesis
	if o.lockedOut() || o.awaitsChanges() && n.world.Now() >= env.Instant(n.plan.HealAt+n.plan.Overtime/4) {
		n.upgradeAll()
	}
}

// lockedOut reports whether an initial member that runs the old program is not in the table yet. A
// cluster with a higher feature level rejects it. If that lasted, the placement driver would create
// the partitions on the other nodes alone, and the loss of one node, which the plan may include,
// would cost them their majority.
func (o *overtime) lockedOut() bool {
	n := o.nemesis
	if !n.plan.Sharded() {
		return false
	}
	table := n.table()
	for number := 1; number <= n.plan.Nodes; number++ {
		if n.cluster.Old(number) && (table == nil || table.Node(uint64(number)) == nil) {
			return true
		}
	}
	return false
}

// work starts an operation, lets time pass, and reports whether the run continues. The time is
// random, because a fixed period could always miss a strobe, or always choose the same group.
func (o *overtime) work() bool {
	n := o.nemesis
	n.clients.Prolong()
	mean := n.plan.Settings.ElectionTimeout / 6
	step := (mean/2+time.Duration(o.random.Int64N(int64(mean)+1)))/looksPerOperation + time.Microsecond
	for range looksPerOperation {
		if !n.pass(step) {
			return false
		}
		o.interrupt()
	}
	return true
}

// interrupt begins the interruption if a change is in progress.
func (o *overtime) interrupt() {
	n, f := o.nemesis, o.interruption
	if f == nil || n.plan.Sharded() && !o.calm() {
		return
	}
	concerned := n.triggered(f.During)
	if concerned == 0 {
		return
	}
	if !f.Concerned {
		concerned = 0
	}
	f.At = time.Duration(n.world.Now())
	n.start(f, concerned)
	n.evidence.Add(counterInterrupted, 1)
	o.interruption, o.lastFault, o.notBefore = nil, n.world.Now(), n.world.Now().Add(f.For)
}
