package scenario

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Fault is a fault in progress. Its methods may be called from any goroutine.
type Fault struct {
	*plan.Fault
	// Number counts the faults of the run in the order in which they began, from 1.
	Number int
	// Target is the node that the fault hits, or 0.
	Target int
	// Attack ends at the time of healing, or for a change at the end of its overtime. Lasts ends
	// when the fault is over, which is no later.
	Attack, Lasts context.Context

	executor *Executor
	effects  atomic.Int64
	skipped  atomic.Bool
}

// Wait returns when the fault is over.
func (f *Fault) Wait() { <-f.Lasts.Done() }

// Sleep waits for a duration of the plan, and reports whether the fault still lasts.
func (f *Fault) Sleep(d time.Duration) bool { return f.executor.sleep(f.Lasts, d) }

// Hit counts an effect if there was one.
func (f *Fault) Hit(tookEffect bool) {
	if tookEffect {
		f.AddEffects(1)
	}
}

// AddEffects counts effects, and returns their number so far.
func (f *Fault) AddEffects(n int64) int64 {
	if f.Kind.Changes() {
		f.executor.changed.Add(n)
	}
	return f.effects.Add(n)
}

// Effects returns the number of effects so far.
func (f *Fault) Effects() int64 { return f.effects.Load() }

// Skip lists the fault as one that was not injected. It is not repeated.
func (f *Fault) Skip(why string) {
	f.skipped.Store(true)
	f.executor.record.Skipped(f.Kind.Name, why)
}

// Members returns the members of an unsharded cluster, according to the finished steps.
func (f *Fault) Members() plan.Members {
	f.executor.mu.Lock()
	defer f.executor.mu.Unlock()
	return f.executor.atlas.Members()
}

// BeginStep reports whether the cluster must survive a step of a change of members. The injector
// must not request the step otherwise.
func (f *Fault) BeginStep(s plan.Step) bool {
	return f.executor.permits(f, func(a *plan.Atlas) bool { return a.Begin(s) })
}

// FinishStep records that a step from BeginStep is done.
func (f *Fault) FinishStep(s plan.Step) {
	f.executor.mu.Lock()
	defer f.executor.mu.Unlock()
	f.executor.atlas.Finish(s)
}
