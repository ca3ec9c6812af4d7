package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/checker"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/summary"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/all"
)

// maxVacuous is the share of vacuous runs above which the whole is vacuous.
const maxVacuous = 0.5

type runOptions struct {
	seeds, from uint64
	workers     int
	keepGoing   bool
	sharded     bool
	unsharded   bool
	counters    bool
	backups     bool
	locks       bool
	load        bool
	keep        bool
	dir         string
	known       string
}

func runCommand(streams *style.Streams) *cobra.Command {
	var o runOptions
	c := &cobra.Command{
		Use:   "run",
		Short: "Run seeds until one fails",
		Long: "Generate a plan from each seed (cluster, settings, network, operations and faults), execute it and check the result.\n" +
			"Odd seeds get an unsharded cluster and even seeds a sharded one, unless --sharded or --unsharded is set.\n" +
			"Failed runs are saved below --dir, with an HTML report.",
		Example: "  holdfast sim run --seeds 1000 --from 1\n  holdfast sim run --from 692 --seeds 1",
		Args:    exit.Args(0, 0),
		PreRunE: func(*cobra.Command, []string) error {
			if o.seeds == 0 {
				return exit.Usagef("use a positive number", "--seeds must be at least 1, got 0")
			}
			return atLeastOne("workers", o.workers)
		},
		RunE: func(c *cobra.Command, _ []string) error {
			hunt.EaseGC()
			o.unsharded = o.unsharded || !o.sharded && config.Given(c.Flags(), "sharded")
			return o.hunt(c.Context(), streams, printJSON(c))
		},
	}
	c.Flags().Uint64Var(&o.seeds, "seeds", 200, "number of seeds")
	c.Flags().Uint64Var(&o.from, "from", 1, "first seed")
	c.Flags().BoolVar(&o.keepGoing, "keep-going", false, "continue after failures")
	c.Flags().BoolVar(&o.sharded, "sharded", false, shardedHelp)
	c.Flags().BoolVar(&o.unsharded, "unsharded", false, "simulate only unsharded clusters, whose members are changed by hand")
	c.MarkFlagsMutuallyExclusive("sharded", "unsharded")
	c.Flags().BoolVar(&o.counters, "counters", false, "list all counters of what the runs exercised, instead of a summary")
	c.Flags().BoolVar(&o.backups, "backups", false, "in every run, take backups and restore one of them into a new cluster")
	c.Flags().BoolVar(&o.locks, "locks", false, "in every run, let clients take distributed locks")
	c.Flags().BoolVar(&o.load, "load", false, "in every run, check that the cluster keeps serving under overload or on slow machines")
	c.MarkFlagsMutuallyExclusive("backups", "locks", "load")
	c.Flags().BoolVar(&o.keep, "keep", false, "save all runs, not only failed ones")
	c.Flags().StringVar(&o.dir, "dir", "runs", "directory for saved runs")
	knownFlag(c, &o.known)
	workersFlag(c, &o.workers)
	return c
}

const shardedHelp = "simulate only sharded clusters, whose nodes join, drain, leave and die"

func knownFlag(c *cobra.Command, known *string) {
	c.Flags().StringVar(known, "known", "", "known violations, which are only counted: a verdict.json, a directory of saved runs, or a list of fingerprints")
}

// draw returns the plan of a seed.
func (o *runOptions) draw(seed uint64) *plan.Plan {
	sharded := o.sharded || !o.unsharded && seed%2 == 0
	switch {
	case o.locks:
		return plan.DrawWith("locks", seed, sharded)
	case o.backups:
		return plan.DrawWith("backups", seed, sharded)
	case o.load:
		return plan.DrawWith("load", seed, sharded)
	default:
		return all.Draw(seed, sharded)
	}
}

func (o *runOptions) hunt(ctx context.Context, streams *style.Streams, asJSON bool) error {
	var kept error
	var failed []failedRun
	known, err := o.readKnown()
	if err != nil {
		return err
	}
	begin := time.Now()
	last := begin
	keep := func(r *sim.Result) string {
		dir, err := o.write(streams, r, r.Plan.Seed)
		kept = errors.Join(kept, err)
		return dir
	}
	options := hunt.Options{
		From: o.from, Seeds: o.seeds, Workers: o.workers, KeepGoing: o.keepGoing, Plan: o.draw, Known: known, Stop: ctx.Done(),
		Failed: func(r *sim.Result) {
			dir := keep(r)
			if len(failed) < mostShown {
				failed = append(failed, failedRun{r, dir})
			}
		},
		Progress: func(r *hunt.Report) {
			if now := time.Now(); now.Sub(last) > 5*time.Second {
				last = now
				streams.Talk("%d of %d seeds, %s simulated, %d pass", r.Runs, o.seeds, style.Duration(r.Virtual), r.Outcomes[verdict.Pass])
			}
		},
	}
	options.Sound = func(r *sim.Result) {
		if o.keep || r.Verdict.Outcome == verdict.Unknown {
			keep(r)
		}
	}
	report := hunt.Run(options)
	if kept != nil {
		return fmt.Errorf("saving a run: %w", kept)
	}
	if ctx.Err() != nil && report.Found == nil {
		return fmt.Errorf("interrupted after %d of %d seeds: %s", report.Runs, o.seeds, tally(report))
	}
	if asJSON {
		if err := encode(streams, report); err != nil {
			return err
		}
		return exit.Ended(outcome(report))
	}
	took := time.Since(begin)
	if len(failed) == 0 {
		showEvidence(streams, report, o.counters)
	}
	streams.Data("%s: %d runs: %s", exit.Outcome(outcome(report)), report.Runs, tally(report))
	for _, fingerprint := range slices.Sorted(maps.Keys(report.Known)) {
		streams.Data("known: %d runs ended in %s (%s)", report.Known[fingerprint], fingerprint, known[fingerprint])
	}
	streams.Talk("%s simulated in %s", style.Duration(report.Virtual), style.Duration(took))
	for _, f := range failed {
		printResult(streams, f.result)
		streams.Talk("report: %s\nreplay: %[2]s sim replay %[3]s\nshrink: %[2]s sim shrink %[3]s", filepath.Join(f.dir, sim.ReportFile), program(), f.dir)
	}
	return exit.Ended(outcome(report))
}

// failedRun is a run that has failed, and its directory.
type failedRun struct {
	result *sim.Result
	dir    string
}

// program returns the command that starts this program again. An installed holdfast lacks the edits
// of a checkout, which are usually what made a run fail.
func program() string {
	if strings.Contains(os.Args[0], "go-build") { // `go run` builds there.
		return "go run ./cmd/holdfast"
	}
	return os.Args[0]
}

// mostShown is how many failures are explained at the end.
const mostShown = 3

// tally counts the outcomes of the runs.
func tally(r *hunt.Report) string {
	return fmt.Sprintf("%d pass, %d violation, %d liveness, %d unknown, %d inconclusive", r.Outcomes[verdict.Pass], r.Outcomes[verdict.Violated],
		r.Outcomes[verdict.Stalled], r.Outcomes[verdict.Unknown], r.Outcomes[verdict.Vacuous])
}

// showEvidence prints what the runs exercised, and warns of the faults and steps that they did not.
func showEvidence(streams *style.Streams, r *hunt.Report, allCounters bool) {
	if allCounters {
		for _, c := range r.Evidence.Counters() {
			streams.Talk("  %-45s %d", c.Name, c.Count)
		}
	} else {
		streams.Talk("  %-14s %d sharded, %d unsharded\n%s", "clusters", r.Sharded, r.Runs-r.Sharded, summary.Evidence(&r.Evidence))
	}
	for _, name := range r.Idle() {
		streams.Data("warning: %s never took effect in %d runs", strings.TrimSuffix(name, " took effect"), r.Runs)
	}
	for _, step := range r.UnusedSteps() {
		streams.Data("warning: the step %s of the specification never occurred in %d runs", step, r.Runs)
	}
}

// readKnown reads --known.
func (o *runOptions) readKnown() (hunt.Known, error) {
	if o.known == "" {
		return nil, nil
	}
	known, err := hunt.ReadKnown(o.known)
	if err != nil {
		return nil, exit.With(exit.Usage, fmt.Errorf("reading --known: %w", err), "")
	}
	return known, nil
}

// outcome is the report's, or vacuous if most runs were.
func outcome(r *hunt.Report) verdict.Outcome {
	o := r.Outcome()
	if o == verdict.Pass && float64(r.Outcomes[verdict.Vacuous]) > maxVacuous*float64(r.Runs) {
		return verdict.Vacuous
	}
	return o
}

// write saves a run (SIMCMD-2), and returns its directory.
func (o *runOptions) write(streams *style.Streams, r *sim.Result, seed uint64) (string, error) {
	dir := sim.VacantDir(filepath.Join(o.dir, fmt.Sprint("seed-", seed)), &r.Verdict)
	if err := r.Write(dir); err != nil {
		return "", err
	}
	streams.Talk("seed %d: %s, saved to %s", r.Plan.Seed, exit.Outcome(r.Verdict.Outcome), dir)
	return dir, nil
}

// printResult explains the verdict of a run.
func printResult(streams *style.Streams, r *sim.Result) {
	streams.Talk("\nseed %d: %s after %s of simulated time", r.Plan.Seed, exit.Outcome(r.Verdict.Outcome), style.Duration(r.Virtual))
	for _, reason := range r.Verdict.Reasons {
		streams.Talk("  %s", reason)
	}
	if r.Linear == nil {
		return
	}
	for i := range r.Linear.Findings {
		streams.Talk("%s", checker.ExplainKey(r.History, &r.Linear.Findings[i]))
	}
}
