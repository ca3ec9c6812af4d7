package attack

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/disk"
	faults "github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

// nemesis has the injectors of a live run. They act on the store through an executor of package
// attack/nemesis, whose errors make the verdict unknown.
type nemesis struct {
	run   *Run
	nodes []uint64 // all that there may be

	// mu serializes the actions of the executor.
	mu sync.Mutex
	*faults.Executor

	// operator holds a token during each change of members and each replacement of a disk. Its
	// holder may access changed, which is set once a change was begun.
	operator chan struct{}
	changed  bool
	// failing has the nodes whose disks have a fault.
	failing sync.Map
}

// newNemesis returns a nemesis whose timeline starts now, and applies the plan's delays.
func newNemesis(r *Run) *nemesis {
	t := faults.Target{Nodes: r.Store, Network: r.Store.Net()}
	t.Power, _ = r.Store.(faults.Power)
	n := &nemesis{Executor: faults.NewExecutor(t, nil), run: r, operator: make(chan struct{}, 1)}
	// A node may exit after a disk error just as it is killed. Store.Died reports any other exit.
	n.IgnoreExits = true
	for id := range uint64(r.Plan.Machines()) {
		n.nodes = append(n.nodes, id+1)
	}
	n.SetBaseline(baseline(r.Plan, n.nodes))
	return n
}

// engine describes the store to package scenario.
func (n *nemesis) engine() scenario.Engine {
	store := n.run.Store
	e := scenario.Engine{
		Began: time.Now(), Scale: n.run.Scale, Leader: store.Leader, Heal: n.heal, Event: store.Course().Add, Logf: n.logf,
		Injectors: map[plan.FaultKind]scenario.Injector{
			plan.Kill: n.kill, plan.Pause: n.pause, plan.PowerLoss: n.powerLoss, plan.Blackout: n.blackout,
		},
	}
	if checkLinks(store) == nil {
		for _, kind := range []plan.FaultKind{plan.Isolate, plan.Split, plan.OneWay, plan.Bridge, plan.Ring, plan.Clog} {
			e.Injectors[kind] = n.cut
		}
		e.Injectors[plan.Throttle] = n.throttle
	}
	if n.disks() != nil {
		e.Injectors[plan.FailDisk], e.Injectors[plan.FullDisk] = n.failDisk, n.failDisk
		for _, kind := range []plan.FaultKind{plan.SlowDisk, plan.StallDisk, plan.HangDisk} {
			e.Injectors[kind] = n.delaySyncs
		}
	}
	if clocks, ok := store.(shiftable); ok && clocks.CanShiftClocks() {
		e.Injectors[plan.ClockOffset], e.Injectors[plan.ClockStrobe] = n.shiftClock, n.shiftClock
	}
	if changer, ok := store.(target.Changer); ok {
		for _, kind := range plan.Kinds() {
			switch {
			case kind == plan.Wipe && changer.Changes(kind):
				e.Injectors[kind] = n.wipe
			case kind.Changes() && changer.Changes(kind):
				e.Injectors[kind] = n.change
			}
		}
	}
	if nodes, ok := store.(reporting); ok {
		e.Statuses = func(ctx context.Context) []*kvpb.NodeStatus { return statuses(ctx, nodes) }
	}
	return e
}

// reporting is a store whose nodes report their status as those of Holdfast do.
type reporting interface {
	// Up returns the members that run and are not paused.
	Up() []uint64
	Status(ctx context.Context, id uint64) (*kvpb.NodeStatus, error)
}

// statuses asks all nodes at once, and leaves out those that do not respond.
func statuses(ctx context.Context, nodes reporting) []*kvpb.NodeStatus {
	ids := nodes.Up()
	all := make([]*kvpb.NodeStatus, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() {
			if st, err := nodes.Status(ctx, id); err == nil {
				all[i] = st
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(all, func(st *kvpb.NodeStatus) bool { return st == nil })
}

func (n *nemesis) logf(format string, args ...any) {
	n.run.Log("%8s  %s", n.Elapsed().Round(time.Millisecond), fmt.Sprintf(format, args...))
}

// serially calls do while no other action is in progress.
func (n *nemesis) serially(do func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	do()
}

// begin starts a fault in the executor, and calls do for its actions.
func (n *nemesis) begin(f *scenario.Fault, do func(*faults.Active)) *faults.Active {
	n.mu.Lock()
	defer n.mu.Unlock()
	a := n.Begin(f.Kind.Name, nil)
	do(a)
	return a
}

// end waits until a fault is over, undoes its actions, and counts their effects.
func (n *nemesis) end(ctx context.Context, f *scenario.Fault, a *faults.Active) {
	f.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.End(ctx, a)
	f.AddEffects(int64(a.Effects))
}

func (n *nemesis) kill(ctx context.Context, f *scenario.Fault) {
	n.awaitCrashPoint(f, disk.Kill, uint64(f.Target))
	n.end(ctx, f, n.begin(f, func(a *faults.Active) { n.Kill(ctx, a, uint64(f.Target)) }))
}

func (n *nemesis) pause(ctx context.Context, f *scenario.Fault) {
	n.end(ctx, f, n.begin(f, func(a *faults.Active) { n.Pause(ctx, a, uint64(f.Target)) }))
}

func (n *nemesis) cut(ctx context.Context, f *scenario.Fault) {
	links, rule := linksOf(f.Fault, uint64(f.Target), len(n.nodes)), ruleOf(f.Fault, f.Number-1)
	n.end(ctx, f, n.begin(f, func(a *faults.Active) { n.Disturb(a, links, rule) }))
}

// shiftable is a store whose nodes may have clocks that can be shifted.
type shiftable interface {
	faults.Clocks
	CanShiftClocks() bool
}

func (n *nemesis) shiftClock(_ context.Context, f *scenario.Fault) {
	offset := time.Duration(f.Param) * time.Millisecond
	f.AddEffects(int64(faults.ShiftClocks(f.Lasts, n.run.Store.(shiftable), offset, f.Kind == plan.ClockStrobe, uint64(f.Target))))
}

// revive starts a member that is down.
func (n *nemesis) revive(ctx context.Context, id uint64) {
	n.serially(func() { n.Try("starting", n.Restart(ctx, id)) })
}

// heal removes the plan's delays, and restarts all members except those that stay dead.
func (n *nemesis) heal(ctx context.Context) {
	n.Heal(ctx)
	store := n.run.Store
	for _, id := range store.Members() {
		switch {
		case !slices.Contains(n.run.Plan.StayDead, int(id)):
			n.revive(ctx, id)
		case slices.Contains(store.Running(), id):
			n.Try("killing", store.Kill(ctx, id))
		}
	}
}
