package sim

import (
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// nemesis carries out the plan's faults. It implements plan.Nemesis.
type nemesis struct {
	*runner
	active []*plan.ActiveFault
	// failing are nodes whose disk failed since their start, damaged those whose disk was damaged
	// or wiped, forced those that were drained by force, joined the spare nodes that were started
	// in a cluster with partitions.
	failing, damaged, forced, joined map[int]bool
	atlas                            *plan.Atlas
	operator                         *operator
	repeater                         *repeater
	lulls                            lulls
	// placing are requests for changes of nodes that are not recorded yet.
	placing map[*plan.ActiveFault]*nodeRequests
	// replicaRequests are all requests for a number of replicas so far.
	replicaRequests []*replicaRequest

	// beganAt has the start of each fault, and effective the periods of those that took effect.
	beganAt   map[*plan.ActiveFault]env.Instant
	effective []Period

	healed   bool
	healedAt time.Duration
	// served counts the operations that succeeded while faults of a kind were active.
	served map[plan.FaultKind]int64
	// inert kinds do nothing; a run with such a fault must be inconclusive.
	inert map[plan.FaultKind]bool
}

// CounterLeadersKilled counts the faults that ended the process of a leader at once.
const CounterLeadersKilled = "leaders killed"

// FaultBegan is a fault that began.
type FaultBegan struct {
	At    time.Duration
	Fault *plan.Fault
	// Target is the node that it hits, 0 if there is no single one.
	Target int
}

func newNemesis(r *runner) *nemesis {
	n := &nemesis{
		runner: r, atlas: plan.NewAtlas(r.plan), placing: make(map[*plan.ActiveFault]*nodeRequests), served: make(map[plan.FaultKind]int64),
		failing: make(map[int]bool), damaged: make(map[int]bool), forced: make(map[int]bool), joined: make(map[int]bool),
		beganAt: make(map[*plan.ActiveFault]env.Instant),
	}
	n.operator = newOperator(r.world, r.plan, r.cluster, n.atlas)
	n.repeater = newRepeater(n)
	return n
}

func (n *nemesis) schedule() {
	n.scheduleUpgrade()
	n.lulls.schedule()
	for i := range n.plan.Faults {
		f := &n.plan.Faults[i]
		if f.At < n.plan.HealAt {
			n.world.At(env.Instant(f.At), func() { n.await(f) })
		}
	}
	n.repeater.watch()
}

// begin begins a fault of the plan. If concerned is not 0, the fault targets that node.
func (n *nemesis) begin(f *plan.Fault, concerned int) {
	if !n.healed {
		n.repeater.began(n.start(f, concerned))
	}
}

// start begins a planned or repeated fault, and schedules its end.
func (n *nemesis) start(f *plan.Fault, concerned int) *plan.ActiveFault {
	a := &plan.ActiveFault{Fault: f, Nemesis: n, Plan: n.plan, World: n.world}
	if len(f.Targets) > 0 {
		a.Target = f.Targets[0]
	}
	if leader := n.leaderFor(f); f.Leader && leader != 0 {
		a.Target = leader
	}
	if concerned != 0 {
		a.Target = concerned
	}
	a.Target = n.plan.Present(f, a.Target)
	switch {
	case f.Kind.Class == plan.ClassClient:
		a.Process = n.clients.Process(int(f.Param))
	case a.Target != 0:
		a.Process = n.Node(a.Target)
	}
	if n.began != nil {
		n.began(FaultBegan{At: time.Duration(n.world.Now()), Fault: f, Target: a.Target})
	}
	n.active = append(n.active, a)
	n.beganAt[a] = n.world.Now()
	n.observer.began(a)
	wasLeader := a.Target != 0 && a.Target == n.leaderFor(f)
	n.carryOut(a)
	if wasLeader && f.Kind.Class == plan.ClassProcess && !a.Process.Alive() {
		n.evidence.Add(CounterLeadersKilled, 1)
	}
	if !n.lasts(a) {
		n.world.After(f.For, func() { n.end(a) })
	}
	return a
}

// lasts reports whether a fault stays active until healing, unless it is done first. A disk that
// hangs is not released when its fault ends, so its first effect may come during overtime.
func (n *nemesis) lasts(a *plan.ActiveFault) bool {
	return a.Kind.Changes() || a.Kind == plan.HangDisk && n.plan.Overtime > 0 && !a.Idle
}

func (n *nemesis) carryOut(a *plan.ActiveFault) {
	switch {
	case n.inert[a.Kind], a.Kind.Loses && !n.atlas.Lose(a.Target):
		a.Idle = true
	case a.Kind.Steps != nil:
		change := n.operator.start(a.Fault, a.Target, func() {
			a.Seen++
			n.end(a)
		})
		a.Effects = func() uint64 { return max(a.Seen, uint64(change.made)) }
		a.End = change.stop
	default:
		a.Kind.Begin(a)
	}
}

// leaderFor is the leader that a fault hits, of a group that depends on the time.
func (n *nemesis) leaderFor(f *plan.Fault) int {
	groups := n.cluster.Groups()
	return n.cluster.LeaderOf(groups[f.GroupIndex(len(groups))])
}

func (n *nemesis) end(a *plan.ActiveFault) {
	i := slices.Index(n.active, a)
	if i < 0 {
		return
	}
	n.active = slices.Delete(n.active, i, i+1)
	a.Over = true
	effects := effectsOf(a)
	if a.End != nil {
		a.End()
	}
	if a.Kind.Class == plan.ClassDisk && !a.Idle {
		n.repairDisk(a, effects)
	}
	n.count(a, effects)
}

// repairDisk records the damage of a disk, and restarts the node if needed.
func (n *nemesis) repairDisk(a *plan.ActiveFault, effects uint64) {
	if !a.Kind.Loses {
		n.failing[a.Target] = true // the node may learn of it only later
	} else {
		n.damaged[a.Target] = n.damaged[a.Target] || effects > 0
		if !n.damaged[a.Target] {
			n.atlas.Spare(a.Target)
		}
	}
	n.Revive(a.Target)
}

// heal ends all faults and restarts the nodes.
func (n *nemesis) heal() {
	n.healed, n.healedAt = true, time.Duration(n.world.Now())
	n.lulls.set(false)
	n.drawn = n.drawnSoFar()
	n.observer.healed()
	for len(n.active) > 0 {
		n.end(n.active[0])
	}
	w := n.world
	w.HealAll()
	w.UnclogAll()
	w.SetDefaultLink(netsim.DefaultConfig().Link, false)
	w.SetDefaultLink(netsim.DefaultConfig().Link, true)
	for number := 1; number <= n.plan.Machines(); number++ {
		p := n.Node(number)
		p.Disk().CrashAfterOps(-1)
		p.Disk().SetCapacity(0)
		if n.plan.Quirks.LoopBusy > 0 {
			p.SlowLoop(0)
		}
		if p.Paused() {
			p.Resume()
		}
		if n.staysDown(number) {
			if p.Alive() {
				p.Crash(netsim.PowerLoss)
			}
			continue
		}
		n.Revive(number)
	}
	n.upgradeAll()
	n.world.After(2*n.plan.Settings.ElectionTimeout, n.reviveLate)
}

// deaf reports whether a node will never receive anything from the others again.
func (n *nemesis) deaf(number int) bool { return n.plan.Deaf(number, n.healed) }

// staysDown reports whether a node will never run again.
func (n *nemesis) staysDown(number int) bool {
	return n.healed && slices.Contains(n.plan.StayDead, number) && !n.deaf(number)
}

// upgradeAll restarts the nodes that run the old program with the current one.
func (n *nemesis) upgradeAll() {
	for number := 1; number <= n.plan.Nodes; number++ {
		if n.cluster.Old(number) {
			n.install(number, false)
		}
	}
}

// reviveLate restarts nodes that learn only after healing that their disk failed
// (plan.Quirks.LateDone). Nodes that stop without a reason are reported by the oracle.
func (n *nemesis) reviveLate() {
	for number := 1; number <= n.plan.Machines(); number++ {
		if m := n.cluster.Member(number); m != nil && m.Failed() != nil && n.failing[number] {
			n.Revive(number)
		}
	}
}

// repairPause is how often a damaged node asks whether the others can replace its data.
func (n *nemesis) repairPause() time.Duration { return 3 * n.plan.Settings.ElectionTimeout }

// discardLater restarts a damaged node without its data once it may give that up, as its shell and
// a service manager do.
func (n *nemesis) discardLater(m *cluster.Member) {
	n.world.After(n.repairPause(), func() {
		switch {
		case n.cluster.Alive(m.Number) != m || m.Failed() != nil:
		case !m.Process.Paused() && m.DiscardIfSafe():
			n.Revive(m.Number)
		default:
			n.discardLater(m)
		}
	})
}

// Node implements plan.Nemesis.
func (n *nemesis) Node(number int) *netsim.Process { return n.cluster.Process(number) }

// Active implements plan.Nemesis.
func (n *nemesis) Active() []*plan.ActiveFault { return n.active }

// Revive implements plan.Nemesis.
func (n *nemesis) Revive(number int) {
	if n.staysDown(number) || n.plan.Sharded() && number > n.plan.Nodes && !n.joined[number] {
		return
	}
	p := n.Node(number)
	if p.Alive() && n.cluster.Member(number).Failed() != nil {
		p.Crash(netsim.PowerLoss)
	}
	if !p.Alive() {
		n.failing[number] = false
		p.Disk().Eject(nil)
		// World.OnBoot checks the outcome.
		if errors.Is(p.Start(), datadir.ErrKept) {
			n.world.After(n.repairPause(), func() { n.Revive(number) })
		}
	}
}

// Wipe implements plan.Nemesis.
func (n *nemesis) Wipe(number int) { n.cluster.Wipe(number) }

// CrashClient implements plan.Nemesis.
func (n *nemesis) CrashClient(number int) { n.clients.Crash(number) }

// OpenSessions implements plan.Nemesis.
func (n *nemesis) OpenSessions(a *plan.ActiveFault, count int) {
	n.clients.FloodSessions(int(a.Param), n.flooded(a.Fault), count)
}

// Stray implements plan.Nemesis.
func (n *nemesis) Stray(client int) { n.clients.Stray(client) }

// strayed is called for each response to a stray request. wrong is "" if the response is correct.
func (n *nemesis) strayed(client int, wrong string) {
	if wrong != "" && (n.mute == nil || !n.mute(OracleRouting)) {
		n.abort(verdict.Violationf(OracleRouting, "stray-request", "client %d %s", client, wrong))
		return
	}
	for _, a := range n.active {
		if a.Kind == plan.StrayClient && int(a.Param) == client {
			a.Seen++
		}
	}
}

// flooded is the partition whose sessions a fault opens, 0 in an unsharded cluster.
func (n *nemesis) flooded(f *plan.Fault) uint64 {
	if !n.plan.Sharded() {
		return 0
	}
	return 1 + uint64(f.At/time.Microsecond)%uint64(n.plan.Sharding.Partitions)
}

// opened is called for each session that a node opened during a flood. It counts as an effect if
// the session table is full, because sessions are then evicted.
func (n *nemesis) opened(client, number int) {
	for _, a := range n.active {
		if a.Kind != plan.FloodSessions || int(a.Param) != client {
			continue
		}
		group := node.TheGroup
		if p := n.flooded(a.Fault); p != 0 {
			group = raft.GroupID(p)
		}
		m := n.cluster.Alive(number)
		if m != nil && m.Replica(group) != nil && m.Replica(group).Sessions() >= n.plan.Settings.MaxSessions {
			a.Seen++
		}
	}
}

// mayNotBoot reports whether a start may fail, because of a fuse, of a failing, full or damaged
// disk, or of another node's disk.
func (n *nemesis) mayNotBoot(p *netsim.Process) bool {
	err := p.BootError()
	return p.Disk().FuseArmed() || p.Panicked() != nil || netsim.Injected(err) ||
		errors.Is(err, netsim.ErrCrashed) || errors.Is(err, syscall.ENOSPC) ||
		errors.Is(err, datadir.ErrOtherNode) || errors.Is(err, datadir.ErrEmpty) ||
		errors.Is(err, datadir.ErrKept) && n.lostCopy(int(p.ID()))
}

// lostCopy reports whether a fault damaged or deleted the node's data.
func (n *nemesis) lostCopy(number int) bool {
	return n.damaged[number] || n.onDisk(number, func(a *plan.ActiveFault) bool { return a.Kind.Loses && effectsOf(a) > 0 })
}

// diskFailing reports whether a node may stop serving by itself, because its disk fails, failed
// since its start, or is damaged.
func (n *nemesis) diskFailing(number int) bool {
	return n.failing[number] || n.damaged[number] || n.onDisk(number, func(*plan.ActiveFault) bool { return true })
}

// onDisk reports whether the node's disk has such a fault.
func (n *nemesis) onDisk(number int, is func(*plan.ActiveFault) bool) bool {
	return slices.ContainsFunc(n.active, func(a *plan.ActiveFault) bool {
		return a.Target == number && a.Kind.Class == plan.ClassDisk && is(a)
	})
}
