package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/nemesis"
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
	*traffic
	followers *followers
	replicas  replicas
	recorder  recorder
	journal   *journal
	pauses    *pauses
	sessions  []*session
	// abort ends the run with an error (RUNNER-3).
	abort context.CancelCauseFunc
	// found has the findings of everything but the workload's check.
	found verdict.Case
	began time.Time
	// moments has the times of the violations in found that have one, by their messages.
	moments map[string]time.Time
	// firstLeader is the leader at the start, or 0.
	firstLeader uint64
	// earlyExits counts the exits before the cluster was started over.
	earlyExits int
	// excused counts the clients whose node is a follower that refuses them, or has refused to run
	// with damaged data.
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

func newRun(cfg Config) *run {
	r := &run{Config: cfg, pauses: newPauses(), traffic: newTraffic(), followers: newFollowers(), moments: map[string]time.Time{}}
	r.servers, _ = cfg.System.(Servers)
	return r
}

func (r *run) addFact(name, format string, args ...any) {
	r.facts = append(r.facts, report.Fact{Name: name, Value: fmt.Sprintf(format, args...)})
}

// Run executes an attack, and closes the System. It returns an error if the attack could not be
// carried out. If ctx ends after the workload has begun, the history so far is checked and saved.
func Run(ctx context.Context, cfg Config) (*Result, error) {
	r := newRun(cfg)
	var err error
	if r.journal, err = openJournal(&r.Config, &r.recorder); err != nil {
		return nil, errors.Join(err, r.System.Close(false))
	}
	started := time.Now()
	err = r.attack(ctx)
	if err != nil {
		r.closeClients()
		return nil, errors.Join(err, r.System.Close(false), r.journal.close())
	}
	r.inspectNodes()
	r.journal.enter("checking")
	checked := r.check(ctx)
	res := &Result{Summary: checked.Summary, Dir: r.Dir, Seed: r.Faults.Seed, Recovery: r.recovered}
	res.OK, res.Failed, res.Unknown = r.recorder.counts()
	r.compareReplicas(ctx, len(checked.Case.Violations)+len(r.found.Violations) > 0)
	r.closeClients()
	r.checkReach(checked)
	res.Coverage = r.coverage(checked)
	res.Verdict = r.judge(checked)
	res.Explanations = checked.Explanations
	for _, v := range r.found.Violations {
		res.Explanations = append(res.Explanations, v.Message)
	}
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
	target.Witness = r.Simulation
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
	target.FirstLeader = r.firstLeader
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
	if r.StaleReads && r.comparesReplicas(ctx) {
		r.journal.log("waiting for the replicas to catch up")
		_, _ = r.awaitReplicas(ctx, r.Ready+r.Convergence) // compareReplicas reports the result.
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

// work runs the clients for as long as the faults are injected.
func (r *run) work(ctx context.Context, target nemesis.Target) (faultsEnded time.Time) {
	r.began = r.journal.begin()
	r.calm = r.began.Add(r.Faults.Calm())
	if r.Simulation != nil {
		r.calm = r.began.Add(min(r.Faults.Calm(), r.Simulation.Calm()))
	}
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
				r.step(ctx, s)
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
		r.addFact("failovers", "%s", injected.Failovers)
	}
	stop()
	r.pauses.resumeAll(r.sessions)
	clients.Wait()
	for _, s := range r.sessions {
		s.healed = true
	}
	return injected.Ended
}

// step performs the next step of a client, or else a write of a key that a fault waits for.
func (r *run) step(ctx context.Context, s *session) {
	if writer, ok := r.Workload.(workload.Writer); ok {
		if key, done := r.claimRetry(uint64(s.node)); done != nil {
			done(writer.Write(ctx, s, key).Outcome)
			return
		}
	}
	r.Workload.Step(ctx, s)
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

func (r *run) outputBetween(node int, from, to time.Time) string {
	if r.servers == nil {
		return ""
	}
	return r.servers.OutputBetween(uint64(node), from, to)
}

// checkReach keeps a cluster that the test's network has kept apart from being blamed (RUNNER-8).
func (r *run) checkReach(checked *workload.Checked) {
	if r.servers == nil {
		return
	}
	reach := r.servers.Reach()
	died := slices.ContainsFunc(r.found.Violations, func(v verdict.Violation) bool { return v.Oracle == oracleProcess })
	if reach.Gaps != "" {
		r.addFact("network", "%s", reach.Gaps)
	}
	if !reach.KeptApart || died {
		return
	}
	reasons := []string{"the nodes may never have formed a cluster: " + reach.Gaps}
	if all := slices.Concat(checked.Case.Violations, r.found.Violations); len(all) > 0 {
		reasons = append(reasons, "that would explain what the check has found: "+all[0].Message)
	}
	r.found.Undecided = append(reasons, r.found.Undecided...)
	r.found.Violations = nil
	checked.Case.Violations = nil
	checked.Explanations = nil
	checked.Satisfies = ""
}

// coverage adds what the run has tested to its findings and its report, and returns the summary.
func (r *run) coverage(checked *workload.Checked) []report.Fact {
	if r.servers == nil {
		return nil
	}
	c := r.servers.Coverage(r.Writes())
	merge(&r.found, &c.Case)
	c.Facts = slices.Concat(r.facts, checked.Facts, c.Facts)
	r.Settings = slices.Concat([]report.Section{{Title: "Coverage", Facts: c.Facts}}, r.Settings, c.Details)
	return c.Facts
}

func (r *run) check(ctx context.Context) (checked *workload.Checked) {
	if r.Simulation == nil {
		return r.checkHistory(ctx)
	}
	// Computing takes no virtual time, so the check would never reach its time limit.
	r.Simulation.InRealTime(func() { checked = r.checkHistory(context.Background()) })
	return checked
}

func (r *run) checkHistory(ctx context.Context) *workload.Checked {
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
