package sim

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/testsuite/search/explore"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// campaignFile has the progress of a hunt, in its directory.
const campaignFile = "campaign.json"

type huntOptions struct {
	runOptions
	forTime  time.Duration
	shard    string
	strategy string
}

func huntCommand(streams *style.Streams) *cobra.Command {
	var o huntOptions
	c := &cobra.Command{
		Use:   "hunt",
		Short: "Run seeds for hours, on one or more machines; can be interrupted and resumed",
		Long: "Run seeds like `sim run`, but continue after failures, and save the progress in --dir. Run the same command again to\n" +
			"resume. With --shard 0/16 to 15/16 sixteen machines share the seeds; `sim merge` combines their results.\n" +
			"\n" +
			"By default plans are chosen by several strategies, with a preference for those that reach new cluster states: swarm (as\n" +
			"`sim run`), focused (many faults of one class), ranked (few changes in the order of messages) and novelty (mutations of\n" +
			"plans that reached new states, which are saved in corpus/).",
		Example: "  holdfast sim hunt --for 8h --sharded --dir hunt\n  holdfast sim hunt --for 8h --shard 3/16 --dir hunt-3\n" +
			"  holdfast sim merge hunt-*",
		Args: exit.Args(0, 0),
		PreRunE: func(*cobra.Command, []string) error {
			_, err := o.scope()
			return err
		},
		RunE: func(c *cobra.Command, _ []string) error {
			hunt.EaseGC()
			return o.hunt(c.Context(), streams, printJSON(c))
		},
	}
	c.Flags().DurationVar(&o.forTime, "for", time.Hour, "duration of this session")
	c.Flags().Uint64Var(&o.seeds, "seeds", 0, "total number of seeds (0 = no limit)")
	c.Flags().Uint64Var(&o.from, "from", 1, "first seed of all shards")
	c.Flags().StringVar(&o.shard, "shard", "0/1", "part of the seeds to run: I/N, with I from 0 to N-1")
	c.Flags().BoolVar(&o.sharded, "sharded", false, shardedHelp)
	c.Flags().StringVar(&o.strategy, "strategy", string(explore.All), "strategy for choosing plans: portfolio, swarm, focused, ranked or novelty")
	knownFlag(c, &o.known)
	c.Flags().StringVar(&o.dir, "dir", "hunt", "directory for the progress and the failed runs")
	workersFlag(c, &o.workers)
	return c
}

// scope is what to hunt, except for the program.
func (o *huntOptions) scope() (hunt.Scope, error) {
	if err := atLeastOne("workers", o.workers); err != nil {
		return hunt.Scope{}, err
	}
	var shard, shards uint64
	if n, err := fmt.Sscanf(o.shard+" ", "%d/%d ", &shard, &shards); n != 2 || err != nil {
		return hunt.Scope{}, exit.Usagef("example: --shard 3/16", "--shard %q is not of the form I/N", o.shard)
	}
	strategy, err := explore.Parse(o.strategy)
	if err != nil {
		return hunt.Scope{}, exit.Usagef("use one of these", "--strategy: %w", err)
	}
	scope := hunt.Scope{From: o.from, Shard: shard, Shards: shards, Sharded: o.sharded, Strategy: strategy}
	if _, err := hunt.NewCampaign(scope); err != nil {
		return hunt.Scope{}, exit.Usagef("example: --shard 3/16", "--shard %q: %w", o.shard, err)
	}
	return scope, nil
}

// campaign starts or resumes the campaign.
func (o *huntOptions) campaign() (*hunt.Campaign, error) {
	scope, err := o.scope()
	if err != nil {
		return nil, err
	}
	if scope.Program, err = programID(); err != nil {
		return nil, err
	}
	c, err := hunt.NewCampaign(scope)
	if err != nil {
		return nil, err
	}
	if c, err = c.Resume(filepath.Join(o.dir, campaignFile)); err != nil {
		return nil, exit.With(exit.Failure, err, "use another --dir, or the same flags and program as before")
	}
	return c, nil
}

func (o *huntOptions) hunt(ctx context.Context, streams *style.Streams, asJSON bool) error {
	c, err := o.campaign()
	if err != nil {
		return err
	}
	known, err := o.readKnown()
	if err != nil {
		return err
	}
	if c.Done > 0 {
		streams.Talk("resuming after %d seeds", c.Done)
	}
	ctx, cancel := context.WithTimeout(ctx, o.forTime)
	defer cancel()
	var kept error
	hunter := hunt.Hunter{Workers: o.workers, Known: known, Stop: ctx.Done(), Failed: func(seed uint64, r *sim.Result) {
		printResult(streams, r)
		_, err := o.write(streams, r, seed)
		kept = errors.Join(kept, err)
	}}
	for told := time.Now(); o.seeds == 0 || c.Done < o.seeds; {
		seeds := uint64(hunt.Batch)
		if o.seeds > 0 {
			seeds = o.seeds - c.Done
		}
		if !c.Hunt(seeds, hunter) {
			break
		}
		if kept != nil {
			return fmt.Errorf("saving a failed run: %w", kept)
		}
		if err := c.Save(filepath.Join(o.dir, campaignFile)); err != nil {
			return err
		}
		if time.Since(told) > 10*time.Second {
			told = time.Now()
			streams.Talk("%s", progress(c))
		}
	}
	return showCampaign(streams, c, asJSON)
}

func progress(c *hunt.Campaign) string {
	const lately = 1000
	text := fmt.Sprintf("%d seeds, %s simulated in %s: %s; %d distinct findings; %d states",
		c.Done, style.Duration(c.Report.Virtual), style.Duration(c.Took), tally(&c.Report), len(c.Findings), c.Explorer.Map.States())
	if _, fresh, runs := c.Growth.Last(lately); runs > 0 { // 0 after a merge
		text += fmt.Sprintf(", %d new in the last %d runs", fresh, runs)
	}
	return text
}

func showCampaign(streams *style.Streams, c *hunt.Campaign, asJSON bool) error {
	o := outcome(&c.Report)
	if asJSON {
		if err := encode(streams, c); err != nil {
			return err
		}
		return exit.Ended(o)
	}
	showEvidence(streams, &c.Report, false)
	streams.Data("%s: %s", exit.Outcome(o), progress(c))
	for _, fingerprint := range slices.Sorted(maps.Keys(c.Report.Known)) {
		streams.Data("  known: %d runs ended in %s", c.Report.Known[fingerprint], fingerprint)
	}
	c.Explorer.Strategies(func(s explore.Strategy, y explore.Yield) {
		streams.Data("  strategy %s: %d runs, %d new states, %d failures", s, y.Runs, y.Fresh, y.Found)
	})
	for i := range c.Findings {
		f := &c.Findings[i]
		streams.Data("  %d runs, lowest seed %d: %s: %s", f.Runs, f.Lowest.Seed, f.Lowest.Oracle, f.Lowest.Message)
	}
	return exit.Ended(o)
}

func mergeCommand(streams *style.Streams) *cobra.Command {
	return &cobra.Command{
		Use:     "merge DIR...",
		Short:   "Combine the results of the shards of a hunt",
		Example: "  holdfast sim merge hunt-*",
		Args:    exit.Args(1, 1<<16),
		RunE: func(c *cobra.Command, dirs []string) error {
			var shards []*hunt.Campaign
			for _, dir := range dirs {
				shard, err := hunt.ReadCampaign(filepath.Join(dir, campaignFile))
				if err != nil {
					return exit.With(exit.Failure, err, "use the directories of `holdfast sim hunt --dir`")
				}
				shards = append(shards, shard)
			}
			all, err := hunt.Merge(shards)
			if err != nil {
				return exit.With(exit.Failure, err, "use each shard of one hunt once")
			}
			streams.Talk("%d of %d shards", len(shards), all.Shards)
			return showCampaign(streams, all, printJSON(c))
		},
	}
}

// programID identifies this build.
func programID() (string, error) {
	path, err := os.Executable()
	if err != nil {
		return "", fmt.Errorf("cannot find this program's executable: %w", err)
	}
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	_, err = io.Copy(h, f)
	return hex.EncodeToString(h.Sum(nil)[:8]), err
}
