package attack

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/disk"
	faults "github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

// powered returns the store's means to cut the power, or the reason why it has none.
func powered(store target.Store) (target.Powered, error) {
	p, ok := store.(target.Powered)
	if !ok {
		return nil, errors.New("the syncs of this store are not tracked")
	}
	return p, p.CanLosePower()
}

// trackedDisks is a store that chooses crash points, and whose disks can fail or be slow.
type trackedDisks interface {
	faults.DiskErrors
	faults.Syncs
	AwaitCrashPoint(ctx context.Context, aim disk.Aim, ids ...uint64) (site string)
	ArmStart(id uint64, aim disk.Aim)
}

// disks returns nil unless the store has such disks, and tracks them on this machine.
func (n *nemesis) disks() trackedDisks {
	if _, err := powered(n.run.Store); err != nil {
		return nil
	}
	disks, _ := n.run.Store.(trackedDisks)
	return disks
}

// membersAmong returns those of the nodes that are members.
func (n *nemesis) membersAmong(ids []uint64) []uint64 {
	members := n.run.Store.Members()
	return slices.DeleteFunc(slices.Clone(ids), func(id uint64) bool { return !slices.Contains(members, id) })
}

// awaitCrashPoint waits for the moment of a crash. It holds no lock, so other faults go on.
func (n *nemesis) awaitCrashPoint(f *scenario.Fault, aim disk.Aim, ids ...uint64) {
	if disks := n.disks(); disks != nil {
		if site := disks.AwaitCrashPoint(f.Attack, aim, n.membersAmong(ids)...); site != "" {
			n.logf("%s at %s", f.Kind, site)
		}
	}
}

// losePower cuts the power of members. If that is not possible it kills them, as the run reports.
func (n *nemesis) losePower(ctx context.Context, a *faults.Active, ids []uint64) {
	if _, err := powered(n.run.Store); err != nil {
		n.Kill(ctx, a, ids...)
		return
	}
	for _, loss := range n.LosePower(ctx, a, ids...) {
		if len(loss.Undone) > 0 {
			n.logf("node %d: %s", loss.Node, strings.Join(loss.Undone, "; "))
		}
	}
}

// powerLoss cuts the power of one node, and for every other fault again while the node recovers.
func (n *nemesis) powerLoss(ctx context.Context, f *scenario.Fault) {
	ids := n.membersAmong([]uint64{uint64(f.Target)})
	n.awaitCrashPoint(f, disk.PowerLoss, ids...)
	a := n.begin(f, func(a *faults.Active) { n.losePower(ctx, a, ids) })
	f.Wait()
	if n.disks() != nil && len(a.Killed) > 0 && f.Number%2 == 0 {
		n.serially(func() {
			if len(n.membersAmong(ids)) > 0 && !slices.Contains(n.run.Store.Running(), ids[0]) {
				n.disks().ArmStart(ids[0], disk.PowerLossAtStart)
			}
			n.Try("starting", n.Restart(ctx, ids[0]))
		})
		n.awaitCrashPoint(f, disk.PowerLossAtStart, ids...)
		n.serially(func() { n.losePower(ctx, a, ids) })
	}
	n.end(ctx, f, a)
}

// failDisk fails a sync, or fills the disk. The node is then restarted with its page cache intact,
// and later loses power, which shows whether it has relied on data that never reached the disk.
func (n *nemesis) failDisk(ctx context.Context, f *scenario.Fault) {
	id, failure := uint64(f.Target), disk.OneSyncFails
	if f.Kind == plan.FullDisk {
		failure = disk.Full
	}
	if _, busy := n.failing.LoadOrStore(id, true); busy {
		f.Skip("the disk was failing already")
		return
	}
	defer n.failing.Delete(id)
	a := n.begin(f, func(*faults.Active) { n.disks().BreakDisk(id, failure, n.run.scaled(f.For/2)) })
	restart := func() {
		n.serially(func() {
			n.Kill(ctx, a, id)
			n.Try("starting", n.Restart(ctx, id))
		})
	}
	// The log is preallocated, so a node may need no space until it starts again.
	if failure == disk.Full && f.Sleep(f.For/2) {
		restart()
		sleep.For(f.Attack, n.run.scaled(f.For/2)) // However long the restart has taken.
	}
	f.Wait()
	failed := n.disks().RepairDisk(id)
	restart()
	sleep.For(f.Attack, n.run.scaled(f.For))
	n.serially(func() { n.losePower(ctx, a, []uint64{id}) })
	a.Killed, a.Effects = []uint64{id}, uint64(failed)
	n.end(ctx, f, a)
}

// blackout cuts the power of all members. If the plan asks for that, it spreads their restarts over
// its duration. The first majority then has to manage without the data of the other nodes.
func (n *nemesis) blackout(ctx context.Context, f *scenario.Fault) {
	members := n.run.Store.Members()
	n.awaitCrashPoint(f, disk.PowerLoss, members...)
	a := n.begin(f, func(a *faults.Active) { n.losePower(ctx, a, members) })
	if f.Param != 0 {
		for _, i := range netsim.NewStream(uint64(f.Param), "live/blackout").Perm(len(a.Killed)) {
			n.revive(ctx, a.Killed[i])
			f.Sleep(f.For / time.Duration(len(a.Killed)))
		}
	}
	n.end(ctx, f, a)
}

// drawPowerLosses adds blackouts and power losses of single nodes to two of three plans. The other
// nodes can repair what one node has lost, so each such plan gets at least one blackout. It comes
// first, and often before all other faults, when writes are certain to be in flight.
func drawPowerLosses(p *plan.Plan) {
	s := netsim.NewStream(p.Seed, "live/power")
	if s.IntN(3) == 0 {
		return
	}
	milliseconds := func(from, to time.Duration) time.Duration {
		return (from + time.Duration(s.Int64N(int64(to-from)))).Round(time.Millisecond)
	}
	latest := pick(s, time.Second, p.HealAt-2*time.Second)
	for i := range 1 + s.IntN(3) {
		f := plan.Fault{At: milliseconds(300*time.Millisecond, latest), For: milliseconds(200*time.Millisecond, 1500*time.Millisecond)}
		if i == 0 || s.IntN(2) == 0 {
			f.Kind, f.Param = plan.Blackout, pick(s, 0, 1+s.Int64N(1000))
		} else {
			f.Kind, f.Leader, f.Targets = plan.PowerLoss, true, []int{1 + s.IntN(p.Nodes)}
		}
		p.Faults = append(p.Faults, f)
		latest = p.HealAt - 2*time.Second
	}
	slices.SortStableFunc(p.Faults, func(a, b plan.Fault) int { return cmp.Compare(a.At, b.At) })
}

// shellFaults need the tracking of disks or clocks, which only Holdfast's store has.
var shellFaults = []plan.FaultKind{plan.FailDisk, plan.FullDisk, plan.ClockOffset, plan.ClockStrobe}

// drawShellFaults adds disk errors and wrong clocks to half of the plans.
func drawShellFaults(p *plan.Plan) {
	s := netsim.NewStream(p.Seed, "live/shell")
	for range pick(s, 0, 0, 0, 1, 2, 4) {
		f := plan.Fault{
			At: plan.Between(s, 500*time.Millisecond, p.HealAt-3*time.Second), For: plan.Between(s, time.Second, 2*time.Second),
			Kind: pick(s, shellFaults...), Leader: s.IntN(2) == 0, Targets: []int{1 + s.IntN(p.Nodes)},
		}
		if f.Kind.Class == plan.ClassClock {
			f.Param = pick[int64](s, -1, 1) * pick[int64](s, 50, 5000, 3600_000)
		}
		p.Faults = append(p.Faults, f)
	}
	p.SortFaults()
}
