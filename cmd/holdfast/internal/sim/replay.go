package sim

import (
	"fmt"
	"path/filepath"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

func replayCommand(streams *style.Streams) *cobra.Command {
	var (
		trace bool
		dir   string
		seeds uint64
	)
	c := &cobra.Command{
		Use:   "replay RUN",
		Short: "Replay a saved run or a plan file",
		Long: "Replay the plan of a run directory (or a plan.json). With the same program, the replay matches the saved run event by\n" +
			"event. After a change to the code, it says whether the failure of the saved run is gone.\n" +
			"\n" +
			"With --seeds the plan is also executed under other seeds, which order its events differently, until one fails. Use this\n" +
			"to reproduce in the simulator what failed with real processes.",
		Example: "  holdfast sim replay runs/seed-692\n  holdfast sim replay runs/seed-692 --trace | less\n" +
			"  holdfast sim replay runs/live-seed-7 --seeds 200 --keep runs/found",
		Args: exit.Args(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if seeds > 1 {
				hunt.EaseGC()
				return replayMany(streams, args[0], dir, seeds, printJSON(c))
			}
			return replay(streams, args[0], dir, trace, printJSON(c))
		},
	}
	c.Flags().BoolVar(&trace, "trace", false, "print each event (not with --seeds)")
	c.Flags().StringVar(&dir, "keep", "", "save this run, or the one that fails, with a report to this directory")
	c.Flags().Uint64Var(&seeds, "seeds", 1, "number of seeds to try until one fails, starting with the plan's own")
	return c
}

// readPlan reads the plan to replay.
func readPlan(path string) (p *plan.Plan, recorded sim.Summary, err error) {
	if p, recorded, err = sim.Read(path); err != nil {
		return nil, recorded, exit.With(exit.Failure, fmt.Errorf("cannot replay: %w", err),
			usePlan)
	}
	p.Schedule = 0 // What is saved of this run belongs to the simulation.
	return p, recorded, nil
}

const usePlan = "use a run directory of `holdfast sim run` or `holdfast live run`, or a plan.json"

// replayMany executes a plan under several seeds until one fails.
func replayMany(streams *style.Streams, path, dir string, seeds uint64, asJSON bool) error {
	p, _, err := readPlan(path)
	if err != nil {
		return err
	}
	var kept error
	first := true
	report := hunt.Run(hunt.Options{
		From: p.Seed, Seeds: seeds, Workers: runtime.GOMAXPROCS(0),
		Plan: func(seed uint64) *plan.Plan {
			other := p.Clone()
			other.Seed = seed
			return other
		},
		Failed: func(r *sim.Result) {
			printResult(streams, r)
			if first && dir != "" {
				kept = r.Write(dir)
				streams.Talk("saved to %s", dir)
			}
			first = false
		},
	})
	if kept != nil {
		return fmt.Errorf("saving the run: %w", kept)
	}
	if asJSON {
		if err := encode(streams, report); err != nil {
			return err
		}
	} else {
		streams.Data("%s: the plan under %d seeds: %s", exit.Outcome(outcome(report)), report.Runs, tally(report))
	}
	return exit.Ended(outcome(report))
}

func replay(streams *style.Streams, path, dir string, trace, asJSON bool) error {
	p, recorded, err := readPlan(path)
	if err != nil {
		return err
	}
	var o sim.Options
	if trace {
		o.Sink = func(e netsim.Event) { streams.Data("%s", sim.Describe(e)) }
	}
	r := sim.Execute(p, o)
	printResult(streams, r)
	if dir != "" {
		if err := r.Write(dir); err != nil {
			return fmt.Errorf("saving the run: %w", err)
		}
		streams.Talk("report: %s", filepath.Join(dir, sim.ReportFile))
	}
	now := r.Summarize()
	changed := recorded.TraceHash != "" && now.TraceHash != recorded.TraceHash
	if changed && !recorded.Failed() && !now.Failed() {
		return fmt.Errorf("the replay differs from the recorded run (trace hash %s, recorded %s): "+
			"the program has changed, or the simulation is not deterministic", now.TraceHash, recorded.TraceHash)
	}
	if asJSON {
		if err := r.Verdict.Encode(streams.Out); err != nil {
			return err
		}
	}
	// A live run has no trace hash, and one simulated run says little about its failure.
	if recorded.TraceHash != "" && recorded.Failed() && !now.Failed() && r.Verdict.Outcome != verdict.Unknown {
		streams.Talk("\nThe failure is gone: the saved run ended in %q, but this program executes its plan without one.\n"+
			"A change can also hide a failure by reordering events, so try other seeds too: %s sim replay %s --seeds 100",
			recorded.Outcome, program(), path)
		return nil
	}
	if changed {
		streams.Talk("\nThe replay differs from the saved run, so the program has changed. The verdict above comes from this program.")
	}
	return exit.Ended(r.Verdict.Outcome)
}
