package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/overlay"
	"github.com/holdfastdb/holdfast/testsuite/bugs/generated"
)

// mutatedByDefault are the store and the commands that move its data.
var mutatedByDefault = []string{
	"./raft/...", "./hashing", "./kv/...",
	"./cmd/holdfast/internal/backup", "./cmd/holdfast/internal/dump", "./cmd/holdfast/internal/keyspaces", "./cmd/holdfast/internal/pairfile",
}

type mutateOptions struct {
	root, since                     string
	only                            []string
	sample, workers                 int
	from, simulated, dialogs, chaos uint64
	list                            bool
}

func mutateCommand(streams *style.Streams) *cobra.Command {
	var o mutateOptions
	c := &cobra.Command{
		Use:   "mutate [PACKAGE...]",
		Short: "Measure how many generated bugs the randomized runs find",
		Long: "Generate small bugs in the given packages, and run seeds of the simulation and in-process seeds against a random sample\n" +
			"of them. A mutant drops an operand of a condition, moves a bound, deletes a statement, omits a copied field, or ignores\n" +
			"an error. By default, the command mutates the store and the commands for backups and imports. It requires the source\n" +
			"tree and the Go toolchain.\n\n" +
			"A survivor was never reached if no run had an input for which it differs from the original, and was not noticed\n" +
			"otherwise. Survivors do not make the command fail, because some change nothing that anybody could observe. It fails\n" +
			"if a seed fails without any mutant.",
		Example: "  holdfast sim mutate --from 1000\n  holdfast sim mutate ./raft/... --dialog-seeds 0 --chaos-seeds 0\n" +
			"  holdfast sim mutate --since main --sample 20",
		Args: exit.Args(0, -1),
		RunE: func(c *cobra.Command, packages []string) error {
			if err := errors.Join(atLeastOne("sample", o.sample), atLeastOne("workers", o.workers)); err != nil {
				return err
			}
			if len(packages) == 0 {
				packages = mutatedByDefault
			}
			return o.run(c, streams, packages)
		},
	}
	c.Flags().IntVar(&o.sample, "sample", 200, "number of mutants")
	c.Flags().Uint64Var(&o.from, "from", 1, "first seed, which also selects the sample")
	c.Flags().Uint64Var(&o.simulated, "seeds", 600, "number of simulated seeds")
	c.Flags().Uint64Var(&o.dialogs, "dialog-seeds", 40, "number of in-process seeds of which the dialogs are run")
	c.Flags().Uint64Var(&o.chaos, "chaos-seeds", 24, "number of in-process seeds of which the plan with its faults is run")
	c.Flags().StringVar(&o.since, "since", "", "mutate only the lines that have changed since this commit")
	c.Flags().StringSliceVar(&o.only, "only", nil, "comma-separated IDs of the mutants to run instead of a sample")
	c.Flags().BoolVar(&o.list, "list", false, "list the mutants without running them")
	c.Flags().StringVar(&o.root, "root", ".", "source tree")
	workersFlag(c, &o.workers)
	return c
}

func (o *mutateOptions) run(c *cobra.Command, streams *style.Streams, packages []string) error {
	root, err := overlay.RealPath(o.root)
	if err != nil {
		return exit.Usagef("run this in a clone of the repository, or set --root", "%w", err)
	}
	mutants, err := o.choose(c.Context(), streams, root, packages)
	if err != nil {
		return err
	}
	if o.list || len(mutants) == 0 {
		return listGenerated(c, streams, mutants)
	}
	seeds := map[generated.Testbed]uint64{generated.Simulation: o.simulated, generated.Dialogs: o.dialogs, generated.Chaos: o.chaos}
	report, err := generated.Measure(c.Context(), root, mutants, generated.Options{
		From: o.from, Seeds: seeds, Workers: o.workers,
		Begin: func(t generated.Testbed) { streams.Talk("running %d seeds: %s", seeds[t], t) },
		Found: func(r *generated.Result) {
			streams.Talk("%-13s %v (%v: %s)", r.Status(), r.Mutant, r.Found.Trial, r.Found.Fingerprint)
		},
	})
	if report == nil {
		return err
	}
	if printJSON(c) {
		err = errors.Join(err, encode(streams, report))
	} else {
		printMutationReport(streams, report)
	}
	if err == nil && len(report.Unmodified) > 0 {
		err := fmt.Errorf("%d seeds fail without any mutant", len(report.Unmodified))
		return exit.With(exit.Violation, err, "Holdfast or an oracle has a real bug")
	}
	return err
}

// choose returns the mutants that the flags select.
func (o *mutateOptions) choose(ctx context.Context, streams *style.Streams, root string, packages []string) ([]*generated.Mutant, error) {
	all, err := generated.Generate(ctx, root, packages)
	if err == nil && o.since != "" {
		all, err = generated.InDiff(ctx, root, o.since, all)
	}
	if err != nil {
		return nil, err
	}
	if len(o.only) > 0 {
		return generated.Pick(all, o.only)
	}
	sample := generated.Sample(all, o.sample, o.from)
	streams.Talk("the sample has %d of %d mutants", len(sample), len(all))
	return sample, nil
}

func listGenerated(c *cobra.Command, streams *style.Streams, mutants []*generated.Mutant) error {
	if printJSON(c) {
		return encode(streams, map[string]any{"mutants": append([]*generated.Mutant{}, mutants...)})
	}
	for _, m := range mutants {
		streams.Data("%v", m)
	}
	return nil
}

// printMutationReport prints the survivors, and the score of each top-level directory.
func printMutationReport(streams *style.Streams, report *generated.Report) {
	const all = "total"
	statuses := make(map[string]map[string]int)
	for _, r := range report.Results {
		if r.Found == nil {
			streams.Data("%-13s %v", r.Status(), r.Mutant)
		}
		dir, _, _ := strings.Cut(r.File, "/")
		for _, name := range []string{dir, all} {
			if statuses[name] == nil {
				statuses[name] = make(map[string]int)
			}
			statuses[name][r.Status()]++
			statuses[name][all]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(statuses)) {
		n := statuses[name]
		streams.Data("%-8s %3d of %3d found, %3d not noticed, %3d never reached", name, n[generated.Found], n[all], n[generated.NotNoticed], n[generated.NeverReached])
	}
	streams.Talk("%d runs; %d failures were not repeated by any single mutant", report.Runs, report.Unexplained)
	for _, f := range report.Unmodified {
		streams.Data("%v fails without any mutant: %s: %s", f.Trial, f.Fingerprint, f.Message)
	}
}
