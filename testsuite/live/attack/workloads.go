package attack

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	realclients "github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/run"
)

// Native is a store that serves the clients of Holdfast, and can therefore run all workloads. Other
// stores only run the operations on registers, through target.Client.
type Native interface {
	// Clients returns the means by which clients reach the store: Connect, DialGRPC and DialRedis.
	Clients(timeouts target.Patience) realclients.Config
	// Another returns a second cluster, which does not run yet, for restoring a backup.
	Another(p *plan.Plan, scale float64) (target.Store, error)
}

// traffic is what the clients of a run do.
type traffic interface {
	// ready waits until each client has succeeded once.
	ready(ctx context.Context) error
	// translate returns the part of the plan that the clients and the store can execute.
	translate() *Translation
	// work executes the planned operations, beginning at begun, and returns when all have ended.
	work(ctx context.Context, begun time.Time, underFault func() bool)
	// finish executes the operations that must succeed after healing, and returns how many keys
	// they have covered.
	finish(ctx context.Context) (int64, error)
	// check sets the history and the results of its checks in res, and returns what they found.
	check(res *Result) verdict.Case
	close() error
}

// workloads executes all workloads of a plan against a Native store.
type workloads struct {
	run     *Run
	clients *realclients.Run
	// underFault is set before the workloads begin.
	underFault func() bool
	// crashes counts the clients that were restarted, and crashErr is why one could not be.
	crashes  int64
	crashErr error
}

// connectNative connects the clients. They stop when ctx ends.
func (r *Run) connectNative(ctx context.Context, store Native) (*workloads, error) {
	w, cfg := &workloads{run: r, underFault: func() bool { return false }}, store.Clients(r.timeouts())
	cfg.Plan, cfg.Scale, cfg.Header = r.Plan, r.Scale, r.header()
	cfg.UnderFault = func() bool { return w.underFault() }
	var err error
	w.clients, err = realclients.New(ctx, cfg)
	return w, err
}

func (w *workloads) ready(ctx context.Context) error {
	if err := w.clients.Ready(ctx); err != nil || w.run.restore == nil {
		return err
	}
	return w.clients.Restore(ctx, w.run.restore)
}

// translate leaves out what work executes itself.
func (w *workloads) translate() *Translation {
	rest := *w.run.Plan
	rest.ClearSections()
	rest.Restored, rest.Faults = nil, slices.DeleteFunc(slices.Clone(rest.Faults), isClientCrash)
	return Translate(&rest, w.run.Store)
}

func isClientCrash(f plan.Fault) bool { return f.Kind == plan.CrashClient }

func (w *workloads) work(ctx context.Context, begun time.Time, underFault func() bool) {
	w.underFault = underFault
	w.clients.Begin()
	for _, f := range w.run.Plan.Faults {
		if isClientCrash(f) && f.At < w.run.Plan.HealAt && sleep.Until(ctx, begun.Add(w.run.scaled(f.At))) {
			w.crashErr = errors.Join(w.crashErr, w.clients.CrashClient(int(f.Param)))
			w.crashes++
		}
	}
	w.clients.Wait()
}

// finish returns 0 keys, because the clients count their final operations themselves.
func (w *workloads) finish(ctx context.Context) (int64, error) {
	return 0, errors.Join(w.crashErr, w.clients.Finish(ctx))
}

func (w *workloads) check(res *Result) verdict.Case {
	checked := w.clients.Check()
	res.History, res.Linear, res.Transactions, res.backup = checked.History, checked.Linear, checked.Transactions, w.clients.Export()
	if w.crashes > 0 {
		checked.Case.Evidence.Add(plan.CrashClient.Counter(), w.crashes)
	}
	return checked.Case
}

func (w *workloads) close() error { return w.clients.Close() }

// playRestored restores a backup of a run that has passed into a second cluster, and plays
// Plan.Restored there. If that fails, res gets its verdict, history and course.
func (r *Run) playRestored(ctx context.Context, res *Result) error {
	native, ok := r.Store.(Native)
	if !ok || r.Plan.Restored == nil || res.backup == nil || res.Verdict.Outcome != verdict.Pass {
		return nil
	}
	p := r.Plan.Restored
	scale := max(r.Scale, Scale(p))
	store, err := native.Another(p, scale)
	if err != nil {
		return fmt.Errorf("attack: the cluster for the restore: %w", err)
	}
	r.Log("restoring a backup into a second cluster of %d nodes", p.Nodes)
	second, err := (&Run{Store: store, Plan: p, Scale: scale, Patience: r.Patience, Log: r.Log, restore: res.backup}).Play(ctx)
	if err = errors.Join(err, store.Close()); err != nil {
		return err
	}
	res.Took += second.Took
	for _, text := range second.Translation.Differently {
		note(&res.Translation.Differently, text)
	}
	for _, text := range second.Translation.Skipped {
		note(&res.Translation.Skipped, text)
	}
	res.Verdict = run.WithRestored(&res.Verdict, &second.Verdict)
	if !run.Sound(&second.Verdict) {
		res.Restored = p
		res.History, res.Linear, res.Transactions, res.Course = second.History, second.Linear, second.Transactions, second.Course
	}
	return nil
}
