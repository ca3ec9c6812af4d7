package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/testsuite/bugs/planted"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
	"github.com/holdfastdb/holdfast/testsuite/search/shrink"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

type shrinkOptions struct {
	runs    int
	time    time.Duration
	workers int
	dir     string
	mutants []string
	all     bool
	seed    uint64
	root    string
	out     string
}

func shrinkCommand(streams *style.Streams) *cobra.Command {
	var o shrinkOptions
	c := &cobra.Command{
		Use:   "shrink [RUN]",
		Short: "Minimize a failing run and explain it",
		Long: "Remove everything that the violation does not need from the plan of a run directory (or from a plan.json): faults,\n" +
			"operations, clients, nodes, partitions, delays and time. The result is a directory with a plan that has the same\n" +
			"violation, an explanation as text and as a diagram, and a Go test. Without --mutant, Ctrl-C saves the smallest\n" +
			"plan so far.\n\n" +
			"An in-process run with a schedule is shrunk with real servers. That requires the source tree and the Go toolchain,\n" +
			"and takes seconds for each plan, so raise --time. The result has the plan, the logs and the report.\n\n" +
			"With --mutant, a simulator with that planted bug runs seeds, and shrinks the first run that fails, or RUN. This\n" +
			"requires the source tree and the Go toolchain.",
		Example: "  holdfast sim shrink runs/seed-2\n  holdfast sim shrink --mutant COMM-01\n" +
			"  holdfast sim shrink --all-mutants --out shrunk.md",
		Args: exit.Args(0, 1),
		RunE: func(c *cobra.Command, args []string) error {
			hunt.EaseGC()
			if err := o.check(args); err != nil {
				return err
			}
			if len(o.mutants) > 0 || o.all {
				return o.shrinkMutants(c, streams, args)
			}
			return o.shrinkRun(c.Context(), streams, args[0], printJSON(c))
		},
	}
	c.Flags().IntVar(&o.runs, "runs", 3000, "maximum number of plans to try; reproducible unless --time ends it")
	c.Flags().DurationVar(&o.time, "time", time.Minute, "time limit")
	c.Flags().StringVar(&o.dir, "dir", "", "directory for the result (default RUN/shrunk, with --mutant runs/shrunk/ID)")
	config.ListVar(c.Flags(), &o.mutants, "mutant", nil, "insert these planted bugs, one at a time")
	c.Flags().BoolVar(&o.all, "all-mutants", false, "insert each planted bug that a search can find")
	c.Flags().Uint64Var(&o.seed, "seed", 1, "first seed, for --mutant")
	c.Flags().StringVar(&o.root, "root", ".", "source tree, for --mutant and for in-process runs")
	c.Flags().StringVar(&o.out, "out", "", "file for a table of the results (Markdown), for --mutant")
	workersFlag(c, &o.workers)
	return c
}

func (o *shrinkOptions) check(args []string) error {
	planted := len(o.mutants) > 0 || o.all
	switch {
	case o.runs < 0 || o.time < 0:
		return exit.Usagef("0 is the minimum", "--runs and --time must not be negative, got %d and %v", o.runs, o.time)
	case planted && len(o.mutants) != 1 && len(args) > 0:
		return exit.Usagef("use one --mutant, or no RUN", "RUN requires a single --mutant")
	case !planted && len(args) == 0:
		return exit.Usagef(usePlan+"; or --mutant", "RUN or --mutant is required")
	case !planted && o.out != "":
		return exit.Usagef("omit --out", "--out requires --mutant or --all-mutants")
	}
	return atLeastOne("workers", o.workers)
}

// shrinkRun shrinks a run of this program.
func (o *shrinkOptions) shrinkRun(ctx context.Context, streams *style.Streams, path string, asJSON bool) error {
	p, _, err := sim.ReadPlan(path)
	if err != nil {
		return exit.With(exit.Failure, fmt.Errorf("cannot shrink: %w", err), usePlan)
	}
	engine, err := o.engineOf(ctx, streams, p)
	if err != nil {
		return fmt.Errorf("cannot shrink %s: %w", path, err)
	}
	defer engine.close()
	last := time.Now()
	r, err := shrink.Minimize(p, shrink.Options{
		Probe: engine.probe, Runs: o.runs, Time: o.time, Interrupt: ctx.Done(), Workers: o.workers,
		Progress: func(pass string, p *plan.Plan, runs int) {
			if now := time.Now(); now.Sub(last) > 2*time.Second {
				last = now
				streams.Talk("%d runs: %s (%s)", runs, shrink.SizeOf(p), pass)
			}
		},
	})
	if err != nil && ctx.Err() != nil {
		// Ctrl-C also ends the process of a run, so the error says nothing about the plan.
		return exit.ErrInterrupted
	}
	if errors.Is(err, shrink.ErrPasses) {
		return exit.With(exit.Failure, fmt.Errorf("cannot shrink %s: %w", path, err),
			"if the run has a planted bug, set --mutant; else find another seed with `holdfast sim run`")
	} else if err != nil {
		return fmt.Errorf("cannot shrink %s: %w", path, err)
	}
	if was := recorded(path); was != "" && was != r.Fingerprint {
		streams.Talk("the run was recorded with %s, but its plan now fails with %s: the code has changed", was, r.Fingerprint)
	}
	dir := o.dir
	if dir == "" {
		dir = filepath.Join(beside(path), "shrunk")
	}
	if err := engine.save(r, dir); err != nil {
		return fmt.Errorf("saving the shrunk run: %w", err)
	}
	if asJSON {
		return encode(streams, r)
	}
	printShrunk(streams, r, dir)
	return nil
}

// recorded is the fingerprint in a run directory, "" if there is none.
func recorded(path string) string {
	f, err := os.Open(filepath.Join(path, "verdict.json"))
	if err != nil {
		return ""
	}
	defer f.Close()
	if v, err := verdict.Decode(f); err == nil && len(v.Violations) > 0 {
		return v.Violations[0].Fingerprint
	}
	return ""
}

// beside is the directory that a run's files are in.
func beside(path string) string {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return path
	}
	return filepath.Dir(path)
}

func printShrunk(streams *style.Streams, r *shrink.Report, dir string) {
	streams.Data("%s", r.Fingerprint)
	streams.Data("  before  %s", r.Before)
	streams.Data("  after   %s", r.After)
	ended := ""
	if r.Bound == shrink.Interrupted {
		ended = " (interrupted; it may shrink further)"
	} else if r.Bound != "" {
		ended = fmt.Sprintf(" (stopped by the limit on %s; it may shrink further)", r.Bound)
	}
	streams.Talk("%d runs in %s%s", r.Runs, style.Duration(r.Took), ended)
	if r.Plan != nil && r.Plan.Schedule != 0 {
		streams.Talk("report: %s; the command that repeats it: %s", filepath.Join(dir, sim.ReportFile), filepath.Join(dir, "REPLAY.txt"))
		return
	}
	streams.Talk("explanation: %s; Go test: %s", filepath.Join(dir, "story.txt"), filepath.Join(dir, shrink.TestFile))
}

// shrinkMutants finds and shrinks runs with planted bugs.
func (o *shrinkOptions) shrinkMutants(c *cobra.Command, streams *style.Streams, args []string) error {
	m := planted.ShrinkOptions{Root: o.root, Only: o.mutants, From: o.seed, Runs: o.runs, Time: o.time, Workers: o.workers, Dir: o.dir}
	if len(args) > 0 {
		m.Of = args[0]
	}
	if m.Dir == "" {
		m.Dir = filepath.Join("runs", "shrunk")
	}
	if o.all {
		m.Only = nil
	}
	failed := 0
	m.Progress = func(s *planted.Shrinking) {
		if s.Err != nil {
			failed++
			streams.Talk("%v", s.Err)
			return
		}
		streams.Data("%s: %s", s.Mutant.ID, s.Mutant.Title)
		printShrunk(streams, s.Report.Shrunk, s.Dir)
		streams.Talk("seed %d; %s CPU; result without the bug: %s", s.Report.Found.Seed, style.Duration(s.Report.ShrinkCPU), exit.Outcome(s.Clean))
	}
	list, err := planted.ShrinkAll(c.Context(), m)
	if err != nil {
		return err
	}
	if err := writeOut(o.out, func(w io.Writer) error { return planted.WriteShrinkTable(w, &m, list) }); err != nil {
		return err
	}
	if failed > 0 {
		return fmt.Errorf("cannot shrink %d of %d mutants", failed, len(list))
	}
	return nil
}
