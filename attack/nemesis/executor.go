package nemesis

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/course"
	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// Executor applies faults to a target, undoes them, and counts their effects. Faults may overlap.
//
// A fault starts with Begin and methods such as Kill, and ends with End or Heal. Each fault may
// have a goroutine of its own.
type Executor struct {
	// IgnoreExits drops the error of an operation on a node that exits just as it is applied. It is
	// for callers that learn about such exits in another way.
	IgnoreExits bool

	target Target
	course *course.Course
	begun  time.Time

	// signaling is held while a node is killed, started, paused or resumed. It guards pausedBy,
	// which has the fault that holds each paused node.
	signaling sync.Mutex
	pausedBy  map[uint64]*Active

	mu sync.Mutex
	// baseline has the rules of the links in the absence of faults.
	baseline map[relay.Link]relay.Rule
	active   []*Active
	recorded int
	lastEnd  time.Time
	evidence verdict.Evidence
	errs     []error
}

// Active is a fault that has begun.
type Active struct {
	// Name and Number identify the fault in the course.
	Name   string
	Number int
	// Killed are the nodes that End restarts, and Paused are the nodes that it resumes.
	Killed, Paused []uint64
	// Effects counts the effects (NEMESIS-4). End adds the effects on links.
	Effects uint64

	targets      []int
	rules        map[relay.Link]relay.Rule
	before       int64
	resumeClient func(context.Context) error
}

// NewExecutor returns an executor whose timeline starts now. The course may be nil.
func NewExecutor(t Target, c *course.Course) *Executor {
	return &Executor{target: t, course: c, begun: time.Now(), pausedBy: map[uint64]*Active{}}
}

// Elapsed returns the current time on the timeline.
func (x *Executor) Elapsed() time.Duration { return time.Since(x.begun) }

// SetBaseline sets the rules that links have in the absence of faults, until Heal.
func (x *Executor) SetBaseline(rules map[relay.Link]relay.Rule) {
	x.changeRules(func() { x.baseline = rules })
}

// Begin records the beginning of a fault that has not done anything yet. The targets are the nodes
// on which the report draws it.
func (x *Executor) Begin(name string, targets []int) *Active {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.recorded++
	x.course.Add(events.Event{Kind: events.Fault, Fault: x.recorded, Name: name, Targets: targets})
	x.active = append(x.active, &Active{Name: name, Number: x.recorded, targets: targets})
	return x.active[len(x.active)-1]
}

// End undoes a fault, unless it has ended already. If ctx has ended, killed nodes stay down.
func (x *Executor) End(ctx context.Context, a *Active) {
	x.mu.Lock()
	i := slices.Index(x.active, a)
	if i >= 0 {
		x.active = slices.Delete(x.active, i, i+1)
	}
	x.mu.Unlock()
	if i < 0 {
		return
	}
	if len(a.rules) > 0 {
		x.changeRules(func() { a.Effects += uint64(x.linkEffects(a.rules) - a.before) })
	}
	x.resume(ctx, a)
	for _, id := range a.Killed {
		if ctx.Err() == nil {
			x.Try("starting", x.Restart(ctx, id))
		}
	}
	x.course.Add(events.Event{Kind: events.FaultEnd, Fault: a.Number, Name: a.Name, Count: a.Effects})
	x.mu.Lock()
	defer x.mu.Unlock()
	x.lastEnd = time.Now()
}

// Heal ends all faults and removes the rules of all links. It does not start nodes that are down
// for another reason than a fault. No other call may be in progress.
func (x *Executor) Heal(ctx context.Context) {
	for len(x.active) > 0 {
		x.End(ctx, x.active[0])
	}
	x.SetBaseline(nil)
	x.course.Add(events.Event{Kind: events.Healed})
}

// changeRules makes a change, and then applies the baseline and the rules of all active faults to
// the network.
func (x *Executor) changeRules(change func()) {
	if x.target.Network == nil {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	change()
	rules := map[relay.Link]relay.Rule{}
	maps.Copy(rules, x.baseline)
	for _, a := range x.active {
		for l, rule := range a.rules {
			rules[l] = merge(rules[l], rule)
		}
	}
	x.target.Network.Set(rules)
}

// troubled reports whether an active fault isolates a node.
func (x *Executor) troubled(id uint64) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.ContainsFunc(x.active, func(a *Active) bool { return Kind(a.Name).isolates() && slices.Contains(a.targets, int(id)) })
}

// Try reports whether err is nil. Otherwise it records the error, after what was being done.
func (x *Executor) Try(doing string, err error) bool {
	if err != nil {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.errs = append(x.errs, fmt.Errorf("%s: %w", doing, err))
	}
	return err == nil
}

// Errors returns the errors so far.
func (x *Executor) Errors() []error {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Clone(x.errs)
}

// Count adds to a counter of the evidence.
func (x *Executor) Count(counter string, n int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.evidence.Add(counter, n)
}

// Evidence returns a copy of the counters.
func (x *Executor) Evidence() *verdict.Evidence {
	x.mu.Lock()
	defer x.mu.Unlock()
	var e verdict.Evidence
	e.Merge(&x.evidence)
	return &e
}
