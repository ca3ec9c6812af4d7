package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/recovery"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/report"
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
	// servers is the System, or nil if that does not implement Servers.
	servers Servers
	nodes   nemesis.Nodes
	traffic
	recorder recorder
	journal  *journal
	pauses   *pauses
	sessions []*session
	// abort ends the run with an error (RUNNER-3).
	abort context.CancelCauseFunc
	// found has the findings of everything but the workload's check.
	found verdict.Case
	began time.Time
	// followersRefuse is set if only the leader serves clients.
	followersRefuse bool
	// excused counts the clients whose node is such a follower, or has refused to run with damaged
	// data.
	excused int
	// facts are shown with the verdict.
	facts []report.Fact
	// injected is nil until the faults have ended.
	injected *nemesis.Report
	// stuck is set if a node runs, but has not served after the faults.
	stuck bool
	// recovered is nil unless the run has a steady load.
	recovered *recovery.Report
}

// Run executes an attack, and closes the System. It returns an error if the attack could not be
// carried out. If ctx ends after the workload has begun, the history so far is checked and saved.
func Run(ctx context.Context, cfg Config) (*Result, error) {
	r := &run{Config: cfg, pauses: newPauses()}
	r.servers, _ = cfg.System.(Servers)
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
	r.compareReplicas(ctx, len(checked.Case.Violations)+len(r.found.Violations) > 0)
	coverage := r.coverage()
	res := &Result{Verdict: r.judge(checked), Summary: checked.Summary, Explanations: checked.Explanations, Coverage: coverage, Dir: r.Dir, Seed: r.Faults.Seed}
	for _, v := range r.found.Violations {
		res.Explanations = append(res.Explanations, v.Message)
	}
	res.Recovery = r.recovered
	res.OK, res.Failed, res.Unknown = r.recorder.counts()
	// The data of the nodes is evidence for a violation or a stuck node, and waste otherwise.
	err = r.System.Close(res.Verdict.Outcome == verdict.Violated || r.stuck)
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
	target.Clients, target.Service, r.nodes = r.pauses, r, target.Nodes
	var load *recovery.Generator
	if r.Load != nil {
		load = r.newLoad(ctx)
		target.Load = load
	}
	if err := errors.Join(r.Faults.Validate(), r.Faults.Check(target)); err != nil {
		return err
	}
	if err := r.start(ctx); err != nil {
		return err
	}
	defer r.watchExits(ctx)()
	if load == nil {
		r.work(ctx, target)
	} else {
		r.underLoad(ctx, load, func() time.Time { return r.work(ctx, target) })
	}
	if ctx.Err() == nil {
		r.writeFinally(ctx)
	}
	if r.Recovery > 0 && ctx.Err() == nil {
		r.journal.enter("healing")
		r.journal.log(fmt.Sprintf("waiting %v for the cluster to recover", r.Recovery))
		sleep.For(ctx, r.Recovery)
	}
	if ctx.Err() == nil {
		r.readFinally(ctx)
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
				e := exits[logged]
				r.journal.log(fmt.Sprintf("node %d exited %s (%s)", e.Node, cmp.Or(e.Excuse, "by itself"), e.Status))
			}
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

// work runs the clients for as long as the faults are injected.
func (r *run) work(ctx context.Context, target nemesis.Target) (faultsEnded time.Time) {
	r.began = r.journal.begin()
	r.calm = r.began.Add(r.Faults.Calm())
	r.journal.log(fmt.Sprintf("the cluster serves; %d clients run the workload %s for %v", r.Clients, r.Workload.Name(), r.Faults.For))
	// An operation that is under way when the time is up may finish, so that its outcome is known.
	pacing, stop := context.WithCancel(ctx)
	interval := time.Duration(float64(r.Clients) / r.Rate * float64(time.Second))
	var clients sync.WaitGroup
	for _, s := range r.sessions {
		clients.Go(func() {
			for last := r.began; sleep.Until(pacing, last.Add(s.jitter(interval))) && pacing.Err() == nil; {
				// An operation that no node can answer tests nothing.
				for r.servers != nil && len(target.Nodes.Running()) == 0 && sleep.For(pacing, restartPoll) {
				}
				last = time.Now()
				r.Workload.Step(ctx, s)
				s.probeIfRejoining(ctx)
			}
		})
	}
	injected := nemesis.Inject(ctx, r.Faults, target, r.Course, r.journal.log)
	if injected.Err != nil {
		r.abort(fmt.Errorf("cannot inject a fault: %w", injected.Err))
	}
	merge(&r.found, &injected.Case)
	r.injected = injected
	if injected.Failovers != "" {
		r.facts = append(r.facts, report.Fact{Name: "failovers", Value: injected.Failovers})
	}
	stop()
	r.pauses.resumeAll(r.sessions)
	clients.Wait()
	for _, s := range r.sessions {
		s.healed = true
	}
	return injected.Ended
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
		switch exit.Excuse {
		case process.Damaged:
			r.found.Evidence.Add("exits of nodes with damaged data", 1)
			damaged[exit.Node] = true
		case process.DiskError:
			r.found.Evidence.Add("exits of nodes after disk errors", 1)
		case process.Expected:
			r.found.Evidence.Add("expected exits of nodes", 1)
		case process.LateDamage:
			r.found.Undecided = append(r.found.Undecided, fmt.Sprintf("node %d served with corrupted data, and exited later (%s). "+
				"That is right if it had just noticed the damage, and a bug otherwise.%s", exit.Node, exit.Status, LastOutput(exit.Output)))
		default:
			if !reported[exit.Node] {
				reported[exit.Node] = true
				context := strings.Join(append([]string{LastOutput(exit.Output)}, r.describeCrashes([]int{int(exit.Node)}, exit.At, exit.At)...), "\n")
				r.found.Violations = append(r.found.Violations, *verdict.Violationf("process", "died",
					"node %d exited by itself (%s)%s", exit.Node, exit.Status, context).On(0, exit.Node))
			}
		}
	}
	for _, s := range r.sessions {
		if damaged[uint64(s.node)] && s.stranded {
			r.excused++
		}
	}
}

func (r *run) describeCrashes(nodes []int, from, to time.Time) []string {
	if r.servers == nil {
		return nil
	}
	return r.servers.DescribeCrashes(nodes, r.began, from, to)
}

func (r *run) outputBetween(node int, from, to time.Time) string {
	if r.servers == nil {
		return ""
	}
	return r.servers.OutputBetween(uint64(node), from, to)
}

// coverage adds what the run has tested to its findings and its report, and returns the summary.
func (r *run) coverage() []report.Fact {
	if r.servers == nil {
		return nil
	}
	writes := 0
	for i := range r.recorder.entries {
		if r.recorder.entries[i].AcknowledgedWrite() {
			writes++
		}
	}
	c := r.servers.Coverage(writes)
	merge(&r.found, &c.Case)
	c.Facts = slices.Concat(r.facts, c.Facts)
	r.Settings = slices.Concat([]report.Section{{Title: "Coverage", Facts: c.Facts}}, r.Settings, c.Details)
	return c.Facts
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
		Nodes: r.Faults.Nodes, Clients: r.Clients, Excused: r.excused, Seed: r.Faults.Seed, Crashes: r.describeCrashes, Output: r.outputBetween,
	})
}

// judge returns the verdict. The workload's violations come first, as workload.Page requires.
func (r *run) judge(checked *workload.Checked) verdict.Verdict {
	var all verdict.Case
	merge(&all, &checked.Case)
	merge(&all, &r.found)
	if len(r.found.Undecided) > 0 {
		// The run was cut short, so a list of what it did not get to would only hide the reason.
		all.Requirements, all.Undecided = nil, r.found.Undecided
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
