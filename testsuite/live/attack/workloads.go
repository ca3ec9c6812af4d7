package attack

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	realclients "github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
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
	// describe lists what the clients do not do as the plan says.
	describe(rec *scenario.Record)
	// work executes the planned operations, beginning at begun, and returns when all have ended.
	work(ctx context.Context, begun time.Time, underFault func() bool)
	// finish executes the operations that must succeed after healing, and returns how many keys
	// they have covered.
	finish(ctx context.Context) (int64, error)
	// check sets the history and the results of its checks in res, and returns what they found.
	check(res *scenario.Observations) verdict.Case
	close() error
}

// workloads executes all workloads of a plan against a Native store.
type workloads struct {
	run     *Run
	clients *realclients.Run
	// underFault is set before the workloads begin.
	underFault func() bool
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

func (w *workloads) describe(rec *scenario.Record) {
	realclients.ListSkipped(w.run.Plan, rec.Skipped)
	if w.run.restore != nil {
		rec.Differently("restore", "before the faults begin")
	}
}

func (w *workloads) work(_ context.Context, _ time.Time, underFault func() bool) {
	w.underFault = underFault
	w.clients.Begin()
	w.clients.Wait()
}

// finish returns 0 keys, because the clients count their final operations themselves.
func (w *workloads) finish(ctx context.Context) (int64, error) { return 0, w.clients.Finish(ctx) }

func (w *workloads) check(res *scenario.Observations) verdict.Case {
	checked := w.clients.Check()
	res.History, res.Linear, res.Transactions, res.Backup = checked.History, checked.Linear, checked.Transactions, w.clients.Export()
	return checked.Case
}

func (w *workloads) close() error { return w.clients.Close() }
