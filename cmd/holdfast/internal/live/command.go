package live

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/testsuite/live"
	"github.com/holdfastdb/holdfast/testsuite/live/attack"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// Command is `live` with its sub-commands.
func Command(streams *style.Streams) *cobra.Command {
	c := &cobra.Command{
		Use:   "live",
		Short: "Run fault-injection tests with real server processes",
		Long:  "Start servers on this machine, inject faults into processes and connections under load, and check what the clients observed.",
		Args:  exit.Args(0, 0),
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(runCommand(streams))
	return c
}

type runOptions struct {
	plan    string
	seed    uint64
	lasting time.Duration
	sharded bool
	dir     string
	binary  string
}

func runCommand(streams *style.Streams) *cobra.Command {
	var o runOptions
	c := &cobra.Command{
		Use:   "run",
		Short: "Execute plans with real servers",
		Long: "Start servers on this machine and execute a plan from a file, or plans generated from consecutive seeds: kill -9,\n" +
			"SIGSTOP, power loss, stalled, broken and slow connections, and nodes that join, leave and lose their disks. All traffic\n" +
			"stays on loopback. The same seed gives the same plan, but timing varies.\n\n" +
			"Power losses, disk errors and wrong clocks require Linux 5.19, but not root.\n\n" +
			"Plans of `holdfast sim` work too, but not everything in them can be executed with real servers, such as faults that\n" +
			"need a simulated disk or clock. See docs/internals/testing.md.",
		Example: "  holdfast live run --seed 7\n  holdfast live run --for 10m --sharded\n  holdfast live run --plan runs/live-seed-7/plan.json",
		Args:    exit.Args(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			if o.plan != "" && (c.Flags().Changed("seed") || c.Flags().Changed("for") || o.sharded) {
				return exit.Usagef("use either a plan or seeds", "--plan cannot be combined with --seed, --for or --sharded")
			}
			return o.run(c.Context(), streams)
		},
	}
	f := c.Flags()
	f.StringVar(&o.plan, "plan", "", "execute this plan.json, of a live or simulated run")
	f.Uint64Var(&o.seed, "seed", 1, "first seed")
	f.DurationVar(&o.lasting, "for", 0, "keep starting runs with consecutive seeds for this long (0 = one run)")
	f.BoolVar(&o.sharded, "sharded", false, "use sharded clusters, whose nodes join, drain and leave")
	f.StringVar(&o.dir, "dir", "runs", "directory for saved runs")
	return c
}

// run executes plans until one finds something.
func (o *runOptions) run(ctx context.Context, streams *style.Streams) error {
	binary, err := os.Executable()
	if err != nil {
		return fmt.Errorf("cannot find this program's executable, to start it as a server: %w", err)
	}
	o.binary = binary
	begin := time.Now()
	outcomes := map[verdict.Outcome]int{}
	for seed := o.seed; ; seed++ {
		p, name, err := o.next(seed)
		if err != nil {
			return err
		}
		res, err := o.play(ctx, streams, p, sim.VacantDir(filepath.Join(o.dir, name), nil))
		if err != nil {
			return err
		}
		outcomes[res.Verdict.Outcome]++
		found := res.Verdict.Outcome == verdict.Violated || res.Verdict.Outcome == verdict.Stalled
		if o.plan != "" || found || ctx.Err() != nil || time.Since(begin) >= o.lasting {
			break
		}
	}
	worst := worst(outcomes)
	streams.Data("%s: %d pass, %d violation, %d unknown, %d inconclusive", exit.Outcome(worst), outcomes[verdict.Pass], outcomes[verdict.Violated],
		outcomes[verdict.Unknown], outcomes[verdict.Vacuous])
	return exit.Ended(worst)
}

// worst is the outcome of several runs (LIVECMD-1).
func worst(outcomes map[verdict.Outcome]int) verdict.Outcome {
	for _, o := range []verdict.Outcome{verdict.Violated, verdict.Stalled, verdict.Unknown} {
		if outcomes[o] > 0 {
			return o
		}
	}
	if outcomes[verdict.Vacuous] > outcomes[verdict.Pass] {
		return verdict.Vacuous
	}
	return verdict.Pass
}

// next is the next plan, and the name of its directory.
func (o *runOptions) next(seed uint64) (*plan.Plan, string, error) {
	if o.plan == "" {
		return attack.Draw(seed, o.sharded), fmt.Sprintf("live-seed-%d", seed), nil
	}
	f, err := os.Open(o.plan)
	if err != nil {
		return nil, "", exit.With(exit.Failure, fmt.Errorf("cannot read the plan: %w", err), "use a plan.json")
	}
	defer f.Close()
	p, err := plan.Decode(bufio.NewReader(f))
	if err != nil {
		return nil, "", exit.With(exit.Failure, fmt.Errorf("%s: %w", o.plan, err), "use the plan.json of a run")
	}
	return p, time.Now().Format("live-plan-20060102-150405"), nil
}

// play executes one plan and saves the run.
func (o *runOptions) play(ctx context.Context, streams *style.Streams, p *plan.Plan, dir string) (*attack.Result, error) {
	nodes := filepath.Join(dir, "nodes")
	if err := os.RemoveAll(nodes); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(nodes, 0o755); err != nil {
		return nil, err
	}
	scale := attack.Scale(p)
	store, err := live.NewHoldfast(o.binary, nodes, p, scale)
	if err != nil {
		return nil, err
	}
	streams.Talk("seed %d: %d nodes, %d spares, %d clients, %d operations, %d faults, %v", p.Seed, p.Nodes, p.Spares, p.Clients,
		len(p.Operations), len(p.Faults), time.Duration(float64(p.HealAt)*scale).Round(time.Second))
	res, err := (&attack.Run{Store: store, Plan: p, Scale: scale, Log: streams.Talk}).Play(ctx)
	if err = errors.Join(err, store.Close()); err != nil {
		return nil, exit.With(exit.Failure, fmt.Errorf("cannot execute the plan of seed %d: %w", p.Seed, err), "the logs of the nodes are in "+nodes)
	}
	if res.Verdict.Outcome == verdict.Pass {
		if err := os.RemoveAll(filepath.Join(nodes, live.RestoredDir)); err != nil {
			return nil, err
		}
		for id := range p.Machines() {
			if err := os.RemoveAll(filepath.Join(nodes, fmt.Sprintf("node%d", id+1))); err != nil {
				return nil, err
			}
		}
	}
	report(streams, res, dir)
	return res, res.Write(dir)
}

func report(streams *style.Streams, res *attack.Result, dir string) {
	for _, list := range [][]string{res.Differently, res.Skipped} {
		for _, text := range list {
			streams.Talk("  not as in the plan: %s", text)
		}
	}
	for _, c := range res.Verdict.Evidence.Counters() {
		streams.Talk("  %-55s %d", c.Name, c.Count)
	}
	streams.Talk("seed %d: %s after %s, saved to %s", res.Plan.Seed, exit.Outcome(res.Verdict.Outcome), style.Duration(res.Took), dir)
	for _, reason := range res.Verdict.Reasons {
		streams.Talk("  %s", reason)
	}
}
