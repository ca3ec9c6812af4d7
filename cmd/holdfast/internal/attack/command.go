package attack

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/search"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/suggest"
)

const maxRuns, maxJobs = 1_000_000, 64

type options struct {
	seed    uint64
	lasting time.Duration
	search  search.Options
	dir     string
	dryRun  bool
}

// Command returns `attack` with its subcommands.
func Command(streams *style.Streams) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "attack FILE.yaml",
		Short: "Test any server with partitions, power loss and other faults",
		Long: "Start the cluster that a YAML file describes, inject faults while clients run a workload, and check whether the\n" +
			"clients saw what the server promises. Everything runs on this machine, and nothing needs root.\n\n" +
			"The exit code is 0 for a pass, 10 for a violation, 11 if the run is unknown or inconclusive, 64 for a mistake in\n" +
			"the file, and 1 if the test could not be run. See docs/test-your-system/attack.md.",
		Example: "  holdfast attack doctor\n  holdfast attack examples/attack/etcd-reads.yaml\n" +
			"  holdfast attack myserver.yaml --for 2m --runs 10\n  holdfast attack myserver.yaml --within 1h --jobs 4 --keep-going",
		Args: exit.Args(0, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return c.Help()
			}
			if _, err := os.Stat(args[0]); err != nil && filepath.Ext(args[0]) == "" {
				return exit.Usagef("give a YAML file, or a subcommand", "%w", suggest.Unknown("command", args[0], []string{"doctor", "maelstrom", "shrink"}))
			}
			if o.search.Within != 0 && !c.Flags().Changed("runs") {
				o.search.Runs = maxRuns
			}
			t := newTerminal(streams)
			t.json = wantsJSON(c)
			return o.run(c.Context(), t, args[0])
		},
	}
	f := c.Flags()
	f.Uint64Var(&o.seed, "seed", 0, "seed for the faults and the shape of the workload (0 = as in the file, or random)")
	f.DurationVar(&o.lasting, "for", 0, "how long the workload runs (0 = as in the file)")
	f.IntVar(&o.search.Runs, "runs", 1, "repeat the test with consecutive seeds, until a run has a violation")
	f.DurationVar(&o.search.Within, "within", 0, "repeat the test, but begin no run after this time")
	f.IntVar(&o.search.Jobs, "jobs", 1, "number of runs side by side")
	f.BoolVar(&o.search.KeepGoing, "keep-going", false, "continue after a violation, and count each kind")
	f.StringVar(&o.dir, "dir", "runs", "directory for saved runs")
	f.BoolVar(&o.dryRun, "dry-run", false, "check the file and print the schedule of faults, without starting anything")
	c.AddCommand(doctorCommand(streams), maelstromCommand(streams), shrinkCommand(streams))
	return c
}

// wantsJSON reads the root command's flag --output.
func wantsJSON(c *cobra.Command) bool {
	output := c.Flag("output")
	return output != nil && output.Value.String() == string(style.JSON)
}

func (o *options) run(ctx context.Context, t *terminal, file string) error {
	if err := cmp.Or(exit.CheckRange("--runs", o.search.Runs, 1, maxRuns, ""), checkJobsAndTime(o.search.Jobs, o.search.Within)); err != nil {
		return err
	}
	if o.lasting < 0 {
		return exit.Usagef("", "--for must not be negative, got %v", o.lasting)
	}
	test, err := attack.Load(file)
	if err != nil {
		return explain(err)
	}
	if o.seed != 0 {
		test.Seed = o.seed
	}
	if o.lasting != 0 {
		test.For = o.lasting
	}
	test.Dir, test.Log, test.Progress = o.dir, t.log, t.progress
	if o.dryRun {
		schedule, err := test.Schedule()
		if err == nil {
			t.streams.Data("%s", schedule)
		}
		return explain(err)
	}
	return o.repeat(ctx, t, *test)
}

func checkJobsAndTime(jobs int, within time.Duration) error {
	if within < 0 {
		return exit.Usagef("", "--within must not be negative, got %v", within)
	}
	return exit.CheckRange("--jobs", jobs, 1, maxJobs, "")
}

// repeat makes the runs, and shows the verdict of each.
func (o *options) repeat(ctx context.Context, t *terminal, test attack.Test) error {
	test.Seed = cmp.Or(test.Seed, 1+rand.Uint64N(999_999))
	if o.search.Jobs > 1 { // The lines of the runs would mix. Each run has them in its attack.log.
		test.Log, test.Progress = nil, nil
	}
	var printing sync.Mutex
	summary, err := search.Seeds(ctx, test, o.search, func(ctx context.Context, test attack.Test) (*attack.Result, error) {
		res, err := attack.Execute(ctx, test)
		printing.Lock()
		defer printing.Unlock()
		t.live.Erase()
		if err != nil {
			return nil, explain(err)
		}
		return res, t.show(res)
	})
	if o.search.Runs > 1 && summary.Runs > 0 {
		t.summarize(summary)
	}
	// A violation is worth more than the error of a later run.
	if err != nil && summary.Outcome() == verdict.Violated {
		t.log("error: " + err.Error())
	} else if err != nil {
		return err
	}
	return exit.Ended(summary.Outcome())
}

// explain gives an error its exit code and its next step (ATTACKCMD-1). It returns nil for nil.
func explain(err error) error {
	if _, invalid := errors.AsType[*attack.InvalidError](err); invalid {
		return exit.With(exit.Usage, err, "docs/test-your-system/attack-file.md describes all settings")
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, attack.ErrUnavailable):
		return exit.With(exit.Failure, err, "run `holdfast attack doctor` to see what this machine permits")
	}
	return exit.With(exit.Code(err), errors.New(harmless(err.Error())), "")
}
