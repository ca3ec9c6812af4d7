package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// The time limits of the check of a complete run, and of a run that was interrupted.
const (
	checkLimit            = 5 * time.Minute
	interruptedCheckLimit = 3 * time.Second
)

// run is the state of one call of Run.
type run struct {
	Config
	recorder recorder
	journal  *journal
	pauses   *pauses
	sessions []*session
	// abort ends the run with an error (RUNNER-3).
	abort context.CancelCauseFunc
	// found has the findings of everything but the workload's check.
	found verdict.Case
	began time.Time
	// excused counts the clients whose node has refused to run with damaged data.
	excused int
}

// Run executes an attack, and closes the System. It returns an error if the attack could not be
// carried out. If ctx ends after the workload has begun, the history so far is checked and saved.
func Run(ctx context.Context, cfg Config) (*Result, error) {
	r := &run{Config: cfg, pauses: newPauses()}
	var err error
	if r.journal, err = openJournal(&r.Config, &r.recorder); err != nil {
		return nil, errors.Join(err, r.System.Close(false))
	}
	started := time.Now()
	err = r.attack(ctx)
	r.closeClients()
	if err != nil {
		return nil, errors.Join(err, r.System.Close(false), r.journal.close())
	}
	r.inspectNodes()
	r.journal.enter("checking")
	checked := r.check(ctx)
	res := &Result{Verdict: r.judge(checked), Summary: checked.Summary, Explanations: checked.Explanations, Dir: r.Dir, Seed: r.Faults.Seed}
	for _, v := range r.found.Violations {
		res.Explanations = append(res.Explanations, v.Message)
	}
	res.OK, res.Failed, res.Unknown = r.recorder.counts()
	// The data of the nodes is evidence for a violation, and waste otherwise.
	err = r.System.Close(res.Verdict.Outcome == verdict.Violated)
	res.Took = time.Since(started)
	if err = errors.Join(err, r.save(res, checked), r.journal.close()); err != nil {
		return nil, err
	}
	return res, nil
}

// attack starts the system, and runs the workload and the faults up to the final reads.
func (r *run) attack(parent context.Context) error {
	ctx, abort := context.WithCancelCause(parent)
	defer abort(nil)
	r.abort = abort
	target := r.System.Target()
	target.Clients = r.pauses
	if err := errors.Join(r.Faults.Validate(), r.Faults.Check(target)); err != nil {
		return err
	}
	if err := r.start(ctx); err != nil {
		return err
	}
	defer r.watchExits(ctx)()
	r.work(ctx, target)
	if r.Recovery > 0 && ctx.Err() == nil {
		r.journal.enter("healing")
		r.journal.log(fmt.Sprintf("waiting %v for the cluster to recover", r.Recovery))
		sleep.For(ctx, r.Recovery)
	}
	if ctx.Err() == nil {
		r.readFinally(ctx, target.Nodes)
	}
	switch {
	case parent.Err() != nil:
		r.found.Undecided = append(r.found.Undecided, "the run was interrupted")
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	return nil
}

// watchExits logs the exits of nodes as they happen, until stop is called.
func (r *run) watchExits(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for logged, more := 0, true; more; {
			more = sleep.For(ctx, pollInterval)
			for exits := r.System.Exits(); logged < len(exits); logged++ {
				what := "exited by itself"
				if exits[logged].Damaged {
					what = "refused to run with damaged data"
				}
				r.journal.log(fmt.Sprintf("node %d %s (%s)", exits[logged].Node, what, exits[logged].Status))
			}
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

// work runs the clients for as long as the faults are injected.
func (r *run) work(ctx context.Context, target nemesis.Target) {
	r.began = r.journal.begin()
	r.journal.log(fmt.Sprintf("the cluster serves; %d clients run the workload %s for %v", r.Clients, r.Workload.Name(), r.Faults.For))
	// An operation that is under way when the time is up may finish, so that its outcome is known.
	pacing, stop := context.WithCancel(ctx)
	interval := time.Duration(float64(r.Clients) / r.Rate * float64(time.Second))
	var clients sync.WaitGroup
	for _, s := range r.sessions {
		clients.Go(func() {
			for last := r.began; sleep.Until(pacing, last.Add(s.jitter(interval))) && pacing.Err() == nil; {
				last = time.Now()
				r.Workload.Step(ctx, s)
			}
		})
	}
	report := nemesis.Inject(ctx, r.Faults, target, r.Course, r.journal.log)
	if report.Err != nil {
		r.abort(fmt.Errorf("cannot inject a fault: %w", report.Err))
	}
	merge(&r.found, &report.Case)
	stop()
	r.pauses.resumeAll(r.sessions)
	clients.Wait()
}

// readFinally makes the final reads through all nodes that run (RUNNER-2).
func (r *run) readFinally(ctx context.Context, nodes nemesis.Nodes) {
	r.journal.enter("reading")
	r.journal.log("final reads")
	errs := r.eachSession(ctx, r.Ready+r.Settle, func(ctx context.Context, s *session) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		// A node that has exited is reported as such, and waiting for it would add nothing.
		running := func() bool { return slices.Contains(nodes.Running(), uint64(s.node)) }
		var watcher sync.WaitGroup
		watcher.Go(func() {
			for running() && sleep.For(ctx, pollInterval) {
			}
			cancel()
		})
		s.final = true
		err := r.Workload.Final(ctx, s)
		cancel()
		watcher.Wait()
		s.stranded = !running()
		if s.stranded {
			return nil
		}
		return err
	})
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 && ctx.Err() == nil {
		node := r.sessions[i].node
		r.found.Undecided = append(r.found.Undecided, fmt.Sprintf("node %d did not serve within %v after the faults had ended: %v%s",
			node, r.Ready, errs[i], LastOutput(r.System.Output(uint64(node)))))
	}
}

// eachSession calls do for all sessions side by side, and returns their errors in order.
func (r *run) eachSession(ctx context.Context, limit time.Duration, do func(context.Context, *session) error) []error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	errs := make([]error, len(r.sessions))
	var all sync.WaitGroup
	for i, s := range r.sessions {
		all.Go(func() { errs[i] = do(ctx, s) })
	}
	all.Wait()
	return errs
}

func (r *run) closeClients() {
	errs := r.eachSession(context.Background(), r.Timeout, func(_ context.Context, s *session) error { return s.client.Close() })
	for i, err := range errs {
		if err != nil {
			// Closing a connection that a fault has broken often fails, and loses nothing.
			r.journal.log(fmt.Sprintf("closing client %d: %v", i+1, err))
		}
	}
}

// inspectNodes collects what the system itself has to report (RUNNER-5).
func (r *run) inspectNodes() {
	observed := r.System.Observed()
	merge(&r.found, &observed)
	reported, damaged := map[uint64]bool{}, map[uint64]bool{}
	for _, exit := range r.System.Exits() {
		switch {
		case exit.Damaged:
			r.found.Evidence.Add("exits of nodes with damaged data", 1)
			damaged[exit.Node] = true
		case !reported[exit.Node]:
			reported[exit.Node] = true
			r.found.Violations = append(r.found.Violations, *verdict.Violationf("process", "died",
				"node %d exited by itself (%s)%s", exit.Node, exit.Status, LastOutput(exit.Output)).On(0, exit.Node))
		}
	}
	for _, s := range r.sessions {
		if damaged[uint64(s.node)] && s.stranded {
			r.excused++
		}
	}
}

func (r *run) check(ctx context.Context) *workload.Checked {
	limit := checkLimit
	if ctx.Err() != nil {
		ctx, limit = context.WithoutCancel(ctx), interruptedCheckLimit
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return r.Workload.Check(ctx, &workload.Run{
		Entries: r.recorder.entries, Events: r.Course.End(), Began: r.began,
		Nodes: r.Faults.Nodes, Clients: r.Clients, Excused: r.excused, Seed: r.Faults.Seed,
	})
}

// judge returns the verdict. The workload's violations come first, as workload.Page requires.
func (r *run) judge(checked *workload.Checked) verdict.Verdict {
	var all verdict.Case
	merge(&all, &checked.Case)
	merge(&all, &r.found)
	if len(r.found.Undecided) > 0 {
		// The run was cut short, so a list of what it did not get to would only hide the reason.
		all.Requirements = nil
	}
	v := verdict.Judge(all)
	v.Consistency, v.Satisfies = checked.Consistency, checked.Satisfies
	return v
}

func merge(into, from *verdict.Case) {
	into.Violations = append(into.Violations, from.Violations...)
	into.Undecided = append(into.Undecided, from.Undecided...)
	into.Requirements = append(into.Requirements, from.Requirements...)
	into.Evidence.Merge(&from.Evidence)
}
