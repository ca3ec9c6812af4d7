package sim

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/testsuite/bugs/planted"
	"github.com/holdfastdb/holdfast/testsuite/search/explore"
)

type mutantOptions struct {
	planted.Options
	list     bool
	out      string
	strategy string
	ablate   bool
}

func mutantsCommand(streams *style.Streams) *cobra.Command {
	var o mutantOptions
	c := &cobra.Command{
		Use:   "mutants [ID...]",
		Short: "Check that the simulator finds planted bugs",
		Long: "Build the simulator with all planted bugs, enable them one at a time, and run seeds until an oracle detects each.\n" +
			"Some of the bugs were reported in other systems, and the rest are Holdfast's own. The command requires the source\n" +
			"tree and the Go toolchain. It fails if a bug is not found, or is found by an unexpected oracle.\n\n" +
			"A bug that takes many seeds to find has a saved plan that exposes it. --replay runs that plan instead of searching,\n" +
			"and --record replaces it. Together they replace only the plans that no longer work. Such a plan is stale, and its\n" +
			"bug is searched for. With --no-search it is only reported, and the command does not fail because of it.\n\n" +
			"--specification runs the safety bugs of Raft, sessions and transactions with the specification as the only oracle, and\n" +
			"prints the rule that rejects each. Without the flag, only the rejections that the catalogue claims are checked.",
		Example: "  holdfast sim mutants --replay\n  holdfast sim mutants COMM-01 --ranges 5\n  holdfast sim mutants --replay --record\n" +
			"  holdfast sim mutants --specification",
		Args: exit.Args(0, -1),
		RunE: func(c *cobra.Command, args []string) error {
			o.Only = args
			if o.list {
				return listMutants(streams)
			}
			if o.Specification && (o.ablate || o.out != "" || o.Ranges > 1) {
				return exit.Usagef("omit them", "--specification cannot be combined with --ablate, --out or --ranges")
			}
			if o.NoSearch && (!o.Replay || o.Record || o.out != "") {
				return exit.Usagef("omit --no-search", "--no-search needs --replay, and cannot be combined with --record or --out")
			}
			var err error
			if o.Strategy, err = explore.Parse(o.strategy); err != nil {
				return exit.Usagef("use one of these", "--strategy: %w", err)
			}
			if o.ablate {
				o.Ablate = planted.AblationTime
			}
			return o.score(c, streams)
		},
	}
	c.Flags().BoolVar(&o.Quick, "quick", false, "only bugs that are found quickly")
	c.Flags().BoolVar(&o.Replay, "replay", false, "run the saved plan of a bug instead of searching, where there is one")
	c.Flags().BoolVar(&o.NoSearch, "no-search", false, "report a saved plan that no longer exposes its bug, instead of searching")
	c.Flags().BoolVar(&o.Record, "record", false, "shrink the plans that the search finds, and save them in the source tree")
	c.Flags().BoolVar(&o.Specification, "specification", false, "count the safety bugs that the specification alone rejects")
	c.Flags().BoolVar(&o.list, "list", false, "list the bugs")
	c.Flags().IntVar(&o.Ranges, "ranges", 1, "number of independent seed ranges for each bug")
	c.Flags().StringVar(&o.Root, "root", ".", "source tree")
	c.Flags().DurationVar(&o.For, "for", 0, "total time limit (0 = none); bugs that were not tried count as not found")
	c.Flags().BoolVar(&o.ablate, "ablate", false, "determine which faults and oracles are needed to find each bug")
	c.Flags().StringVar(&o.out, "out", "", "file for the results (Markdown)")
	c.Flags().StringVar(&o.strategy, "strategy", string(explore.All), "strategy for choosing plans, as in sim hunt")
	workersFlag(c, &o.Workers)
	return c
}

func listMutants(streams *style.Streams) error {
	all, err := planted.All()
	if err != nil {
		return err
	}
	origins := make(map[planted.Origin]int)
	for _, m := range all {
		origins[m.Origin]++
		streams.Data("%-10s %s (%s)", m.ID, m.Title, m.Source)
	}
	streams.Talk("%d bugs were reported in other systems, and %d are Holdfast's own", origins[planted.External], origins[planted.Own])
	return nil
}

func printScore(streams *style.Streams, s *planted.Score) {
	seeds, _ := s.Seeds()
	cpu, _ := s.CPU()
	if r := s.Replayed; r != nil {
		seeds, cpu = float64(r.Runs), r.CPU
	}
	streams.Data("%-10s %-16s %6.0f seeds %10s CPU  %s", s.Mutant.ID, s.Status(), seeds, style.Duration(cpu), s.Mutant.Title)
	if fired := s.Fired(); !s.Found() && len(fired) > 0 {
		streams.Talk("  fired: %s", strings.Join(fired, ", "))
	}
	if s.StalePlan {
		streams.Talk("  no saved plan exposes it: run `holdfast sim mutants --record %s`", s.Mutant.ID)
	}
	printProblems(streams, s)
}

// printRejection prints the result of running a bug against the specification alone.
func printRejection(streams *style.Streams, s *planted.Score) {
	r, claim := cmp.Or(s.Rejection, &planted.Rejection{}), &s.Mutant.Specification
	streams.Data("%-10s %-16s %6d seeds %10s CPU  %s", s.Mutant.ID, s.Status(), r.Runs, style.Duration(r.CPU), cmp.Or(r.Rule, claim.Reason))
	if r.Rule == "" && r.Panics+r.Floods > 0 {
		streams.Talk("  %d runs ended in a panic and %d in a flood of messages, which are not rejections", r.Panics, r.Floods)
	}
	if r.Rule != "" && claim.Rule == "" {
		streams.Talk("  the catalogue does not count this rejection yet: add `rule: %s` to the bug's file", r.Rule)
	}
	printProblems(streams, s)
}

func printProblems(streams *style.Streams, s *planted.Score) {
	if r, want := s.Rejection, s.Mutant.Specification.Rule; r != nil {
		if want != "" && r.Rule != want && !s.Undecided() {
			streams.Talk("  the rule %s should reject it, but %s did", want, cmp.Or(r.Rule, "none"))
		}
		if r.StalePlan {
			streams.Talk("  its plan for the specification no longer works: run `holdfast sim mutants --specification --record %s`", s.Mutant.ID)
		}
	}
	if s.Err != nil {
		streams.Talk("%v", s.Err)
	}
}

func (o *mutantOptions) score(c *cobra.Command, streams *style.Streams) error {
	show, summary := printScore, planted.Summary
	if o.Specification {
		show, summary = printRejection, planted.RejectionSummary
	}
	var missed []string
	interrupted := 0
	o.Progress = func(s *planted.Score) {
		if !s.Found() && c.Context().Err() != nil {
			interrupted++
			return
		}
		if !s.Found() && !s.Undecided() {
			missed = append(missed, s.Mutant.ID+" ("+s.Status()+")")
		}
		show(streams, s)
	}
	scores, err := planted.Run(c.Context(), &o.Options)
	if err != nil {
		return err
	}
	if interrupted == 0 { // A summary would count the bugs that were not tried as missed.
		streams.Talk("%s", summary(scores))
	}
	if err := writeOut(o.out, func(w io.Writer) error { return planted.WriteMarkdown(w, scores) }); err != nil {
		return err
	}
	if len(missed) > 0 {
		err := fmt.Errorf("%d of %d bugs were not found by an expected oracle: %s", len(missed), len(scores), strings.Join(missed, ", "))
		return exit.With(exit.Violation, err, "either the simulator no longer detects them, or they are no longer bugs")
	}
	if interrupted > 0 {
		return fmt.Errorf("interrupted before %d of %d bugs had a result", interrupted, len(scores))
	}
	return nil
}
