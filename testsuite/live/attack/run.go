package attack

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	realclients "github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

// Run is one plan played to one store.
type Run struct {
	Store target.Store
	Plan  *plan.Plan
	// Scale multiplies the plan's times; 0 is Scale(Plan).
	Scale float64
	// Patience bounds each wait (ATTACK-2); 0 means 1 minute.
	Patience time.Duration
	// Log is called with what happens; it may be nil.
	Log func(format string, args ...any)
	// RegistersOnly treats a Native store like any other: only the operations on registers are
	// executed, through target.Client.
	RegistersOnly bool

	// restore is the backup with which the cluster starts, or nil.
	restore *realclients.Backup
}

// Result is how a run ended.
type Result struct {
	scenario.Result
	Store string
	Scale float64
}

// safeElectionTimeout is an election timeout that a busy machine does not exceed by itself.
// maxScale is the maximum of Scale.
const (
	safeElectionTimeout = 400 * time.Millisecond
	maxScale            = 4
)

// Scale makes the plan's election timeout suit real processes.
func Scale(p *plan.Plan) float64 {
	return min(max(1, float64(safeElectionTimeout)/float64(p.Settings.ElectionTimeout)), maxScale)
}

func (r *Run) scaled(d time.Duration) time.Duration { return time.Duration(float64(d) * r.Scale) }

// Play carries out the plan and checks the run. An error says that the store could not be started.
func (r *Run) Play(ctx context.Context) (*Result, error) {
	if r.Scale == 0 {
		r.Scale = Scale(r.Plan)
	}
	if r.Patience == 0 {
		r.Patience = time.Minute
	}
	if r.Log == nil {
		r.Log = func(string, ...any) {}
	}
	res, err := scenario.WithRestore(r.Plan, func(p *plan.Plan, backup *realclients.Backup) (*scenario.Result, error) {
		if backup == nil {
			return r.playCluster(ctx)
		}
		return r.playRestored(ctx, p, backup)
	})
	if res == nil {
		return nil, err
	}
	return &Result{Result: *res, Store: r.Store.Name(), Scale: r.Scale}, err
}

// playRestored plays a plan to a second cluster, into which it restores a backup. Only the clients
// of a Native store take backups.
func (r *Run) playRestored(ctx context.Context, p *plan.Plan, backup *realclients.Backup) (*scenario.Result, error) {
	scale := max(r.Scale, Scale(p))
	store, err := r.Store.(Native).Another(p, scale)
	if err != nil {
		return nil, fmt.Errorf("attack: the cluster for the restore: %w", err)
	}
	r.Log("restoring a backup into a second cluster of %d nodes", p.Nodes)
	res, err := (&Run{Store: store, Plan: p, Scale: scale, Patience: r.Patience, Log: r.Log, restore: backup}).playCluster(ctx)
	return res, errors.Join(err, store.Close())
}

// playCluster carries out the plan of one cluster.
func (r *Run) playCluster(ctx context.Context) (*scenario.Result, error) {
	c, err := r.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer c.close()
	var rec scenario.Record
	describeStore(&rec, r.Plan, r.Store)
	c.describe(&rec)
	n := newNemesis(r)
	engine := n.engine()
	if w, ok := c.(*workloads); ok {
		engine.Injectors[plan.CrashClient] = func(_ context.Context, f *scenario.Fault) {
			f.Hit(n.Try("restarting a client", w.clients.CrashClient(int(f.Param))))
		}
	}
	executor := scenario.NewExecutor(r.Plan, engine, &rec)
	var working sync.WaitGroup
	working.Go(func() { c.work(ctx, engine.Began, executor.UnderFault) })
	executor.Run(ctx)
	working.Wait()
	final, cancel := context.WithTimeout(ctx, r.Patience)
	defer cancel()
	go r.cancelOnViolation(final, cancel)
	keys, err := c.finish(final)
	if n.Try("after healing", r.withLast(err)) {
		rec.Count(counterFinal, keys)
	}
	rec.Add(new(r.rest(ctx, n)))
	res := &scenario.Result{Plan: r.Plan, Took: time.Since(engine.Began)}
	rec.Add(new(c.check(&res.Observations)))
	rec.RequireReadBack(res.History)
	r.check(&rec, n)
	res.Verdict, res.Differences = rec.Judge()
	res.Course = r.Store.Course().End()
	return res, nil
}

// cancelOnViolation calls cancel once the store's observer has found a violation, since the clients
// may then wait in vain. It returns when ctx ends.
func (r *Run) cancelOnViolation(ctx context.Context, cancel context.CancelFunc) {
	// The clients get a few seconds anyway, because what they see explains the violation best.
	const every = 3 * time.Second
	o, ok := r.Store.(target.Observer)
	for ok && sleep.For(ctx, every) {
		if len(o.Observed().Violations) > 0 {
			cancel()
		}
	}
}

// withLast adds the last words of the nodes to an error, for people.
func (r *Run) withLast(err error) error {
	o, ok := r.Store.(target.Observer)
	if err == nil || !ok {
		return err
	}
	return fmt.Errorf("%w\nwhat the nodes said last:\n%s", err, strings.Join(o.Said(), "\n"))
}

// rest waits until the store stops moving data, if it moves any (ATTACK-2).
func (r *Run) rest(ctx context.Context, n *nemesis) verdict.Case {
	store, ok := r.Store.(target.Restful)
	if !ok {
		return verdict.Case{}
	}
	timeout := r.Patience
	if h := r.Plan.Sharding; h != nil {
		// Replicas that a removed node reported count until it is considered dead.
		timeout += 2 * r.scaled(h.DeadAfter)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	found, err := store.Rest(ctx)
	n.Try("coming to rest", r.withLast(err))
	return found
}

// begin starts the store and waits until the clients succeed.
func (r *Run) begin(ctx context.Context) (c traffic, err error) {
	starting, cancel := context.WithTimeout(ctx, r.Patience)
	defer cancel()
	if err := r.Store.Begin(starting); err != nil {
		return nil, fmt.Errorf("attack: starting %s: %w", r.Store.Name(), err)
	}
	if native, ok := r.Store.(Native); ok && !r.RegistersOnly {
		c, err = r.connectNative(ctx, native)
	} else {
		c, err = r.connect(starting)
	}
	if err != nil {
		return nil, fmt.Errorf("attack: %w", err)
	}
	if err := c.ready(starting); err != nil {
		return nil, errors.Join(fmt.Errorf("attack: %s does not serve: %w", r.Store.Name(), err), c.close())
	}
	return c, nil
}

// slowest is the scale at which AtAnyPace gives up.
const slowest = 16

// AtAnyPace plays a plan, and again at half the pace while the run has tested too little: on a busy
// machine a fault can be over before it had an effect. A run is enough if it has the wanted
// outcome, and if enough is nil or accepts it. An unwanted outcome that a missed fault cannot
// explain is returned at once. play returns nil if the run could not begin.
func AtAnyPace(want verdict.Outcome, play func(scale float64) *Result, enough func(*Result) bool) *Result {
	for scale := 1.0; ; scale *= 2 {
		res := play(scale)
		switch {
		case scale >= slowest:
			return res
		case res == nil:
		case res.Verdict.Outcome == want:
			if enough == nil || enough(res) {
				return res
			}
		case res.Verdict.Outcome != verdict.Pass && res.Verdict.Outcome != verdict.Vacuous:
			return res
		}
	}
}
