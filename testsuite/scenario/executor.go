package scenario

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// An Injector begins a fault, waits for its end, and undoes it. It runs in a goroutine of its own,
// and healing waits for it. ctx is the context of the whole run.
type Injector func(ctx context.Context, f *Fault)

// Engine is a way to run real servers. Its functions are called from many goroutines.
type Engine struct {
	// Injectors has an entry for each kind of fault that the engine can inject.
	Injectors map[plan.FaultKind]Injector
	// Began is time 0 of the plan, and Scale multiplies the plan's times.
	Began time.Time
	Scale float64
	// Statuses returns the status of each node that responds. It is nil for stores other than
	// Holdfast, whose triggers cannot be observed.
	Statuses func(ctx context.Context) []*kvpb.NodeStatus
	// Leader returns the probable leader, or 0. It is used only if Statuses is nil.
	Leader func(ctx context.Context) uint64
	// Heal is called when all faults have ended. It gives the network its best condition, and stops
	// the nodes of Plan.StayDead.
	Heal func(ctx context.Context)
	// Event adds to the course of the run, and Logf to its log.
	Event func(events.Event)
	Logf  func(format string, args ...any)
}

// Executor injects the faults of one plan.
type Executor struct {
	plan   *plan.Plan
	engine Engine
	record *Record
	// begun and active count faults, and changed counts the effects of changes.
	begun, active, changed atomic.Int64
	// repeating has the counters for which a fault is repeated if necessary.
	repeating sync.Map

	mu    sync.Mutex
	atlas *plan.Atlas
}

// NewExecutor returns an executor that reports to a record.
func NewExecutor(p *plan.Plan, e Engine, r *Record) *Executor {
	return &Executor{plan: p, engine: e, record: r, atlas: plan.NewAtlas(p)}
}

// UnderFault reports whether a fault is in progress.
func (x *Executor) UnderFault() bool { return x.active.Load() > 0 }

// now returns the current time of the plan.
func (x *Executor) now() time.Duration {
	return time.Duration(float64(time.Since(x.engine.Began)) / x.engine.Scale)
}

func (x *Executor) scaled(d time.Duration) time.Duration {
	return time.Duration(float64(d) * x.engine.Scale)
}

// sleep waits for a duration of the plan, and reports whether ctx is still active.
func (x *Executor) sleep(ctx context.Context, d time.Duration) bool {
	return sleep.For(ctx, x.scaled(d))
}

// Run injects the faults until Plan.HealAt, and then heals the cluster. Meanwhile it runs each
// function of beside, with a context that ends at Plan.HealAt. Healing waits for them too.
func (x *Executor) Run(ctx context.Context, beside ...func(context.Context)) {
	attack, endAttack := context.WithDeadline(ctx, x.engine.Began.Add(x.scaled(x.plan.HealAt)))
	defer endAttack()
	overtime, endOvertime := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for _, do := range beside {
		wg.Go(func() { do(attack) })
	}
	faults, changes := x.injectable(), false
	for _, f := range faults {
		if f.Kind.Changes() {
			changes = true
			wg.Go(func() { x.inject(ctx, overtime, &f) })
		} else {
			wg.Go(func() { x.injectUntilEffect(ctx, attack, &f) })
		}
	}
	<-attack.Done()
	if changes {
		x.awaitChange(ctx)
	}
	endOvertime()
	wg.Wait()
	for _, f := range faults {
		if x.plan.Overtime > 0 && !f.Kind.Changes() && x.record.counted(f.Kind.RequiredCounter()) == 0 && ctx.Err() == nil {
			x.record.Differently(f.Kind.Name, "without overtime, since real clients stop at the time of healing")
		}
	}
	if len(x.plan.Faults) == 0 {
		x.record.tookEffect(x.engine.Began) // The plan's network and load are all that it has.
	}
	if len(x.plan.Lulls) > 0 {
		x.record.Skipped("lulls", "only the simulated network has them")
	}
	x.engine.Logf("HEALED")
	x.engine.Event(events.Event{Kind: events.Healed})
	x.engine.Heal(ctx)
}

// CounterInjectable counts the faults of the plan for which the engine has an injector.
const CounterInjectable = "faults of the plan that can be played"

// injectable returns the faults that the engine can inject, and requires each of their kinds to
// take effect. It lists the others as skipped.
func (x *Executor) injectable() (faults []plan.Fault) {
	skipped := map[plan.FaultKind]int{}
	for _, f := range x.plan.Faults {
		switch {
		case f.At >= x.plan.HealAt:
		case x.engine.Injectors[f.Kind] == nil:
			skipped[f.Kind]++
		default:
			faults = append(faults, f)
		}
	}
	for kind, n := range skipped {
		x.record.Skipped(kind.Name, fmt.Sprintf("this run cannot inject it (faults: %d)", n))
	}
	var required verdict.Case
	required.Requirements = plan.Requirements(faults, &required.Evidence)
	x.record.Add(&required)
	x.record.Count(CounterInjectable, int64(len(faults)))
	if len(skipped) > 0 {
		x.record.Require(CounterInjectable, "the plan has faults")
	}
	return faults
}

// awaitChange grants the plan's overtime to the pending changes of members or nodes, until one of
// them has taken effect.
func (x *Executor) awaitChange(ctx context.Context) {
	for x.changed.Load() == 0 && x.UnderFault() && x.now() < x.plan.HealAt+x.plan.Overtime {
		if !x.sleep(ctx, x.plan.Settings.ElectionTimeout) {
			return
		}
	}
}

// injectUntilEffect injects a fault. If the plan has overtime, it repeats the fault until one of
// its kind has taken effect, or until attack ends.
func (x *Executor) injectUntilEffect(ctx, attack context.Context, f *plan.Fault) {
	hit, declined := x.inject(ctx, attack, f)
	if declined || x.plan.Overtime == 0 || f.Kind == plan.HangDisk {
		return
	}
	counter := f.Kind.RequiredCounter()
	if _, other := x.repeating.LoadOrStore(counter, true); other {
		return
	}
	for earlier := 0; !declined && x.record.counted(counter) == 0 && x.sleep(attack, x.plan.Settings.Heartbeat); earlier++ {
		var wg sync.WaitGroup
		for _, again := range x.plan.Repeat(f, hit, earlier, x.now()) {
			wg.Go(func() {
				if _, no := x.inject(ctx, attack, &again); no && again.Kind == f.Kind {
					declined = true
				}
			})
		}
		wg.Wait()
	}
}

// inject injects one fault when its time has come, and returns the node that it hit, or 0. declined
// is set if the injector has skipped the fault.
func (x *Executor) inject(ctx, attack context.Context, planned *plan.Fault) (hit int, declined bool) {
	injector := x.engine.Injectors[planned.Kind]
	if injector == nil || !x.sleep(attack, planned.At-x.now()) {
		return 0, false
	}
	f := &Fault{Fault: planned, Target: x.aim(attack, planned), Attack: attack, executor: x}
	if attack.Err() != nil {
		return 0, false
	}
	if f.Kind.Loses && !x.permits(f, func(a *plan.Atlas) bool { return a.Lose(f.Target) }) {
		return 0, false
	}
	var cancel context.CancelFunc
	f.Lasts, cancel = context.WithTimeout(attack, x.scaled(f.For))
	defer cancel()
	f.Number = int(x.begun.Add(1))
	kind := events.Fault
	if f.Kind.Changes() {
		kind = events.Change
	}
	x.engine.Logf("FAULT %d: %s", f.Number, f.Describe(f.Target))
	x.engine.Event(events.Event{Kind: kind, Fault: f.Number, Name: f.Kind.Name, Targets: f.Hits(f.Target)})
	x.active.Add(1)
	began := time.Now()
	injector(ctx, f)
	x.active.Add(-1)
	x.ended(f, began)
	return f.Target, f.skipped.Load()
}

// ended counts the effects of a fault.
func (x *Executor) ended(f *Fault, began time.Time) {
	effects := f.Effects()
	x.engine.Logf("FAULT %d (%s) is over, effects: %d", f.Number, f.Kind, effects)
	x.engine.Event(events.Event{Kind: events.FaultEnd, Fault: f.Number, Name: f.Kind.Name, Count: uint64(effects)})
	switch {
	case effects > 0:
		x.record.tookEffect(began)
		x.record.Count(f.Kind.Counter(), 1)
		if group := f.Kind.Group(); group != "" {
			x.record.Count(group, 1)
		}
	case f.Kind.Loses && f.Kind != plan.HangDisk: // a disk that hangs is never released
		x.mu.Lock()
		defer x.mu.Unlock()
		x.atlas.Spare(f.Target)
	}
}

// permits asks the atlas, and lists a fault that it forbids.
func (x *Executor) permits(f *Fault, ask func(*plan.Atlas) bool) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if ask(x.atlas) {
		return true
	}
	f.Skip("held back while no cluster could have survived it")
	return false
}
