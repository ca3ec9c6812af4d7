package attack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/search"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
)

func shrinkCommand(streams *style.Streams) *cobra.Command {
	shrinker := &search.Shrinker{Execute: attack.Execute}
	var dir string
	c := &cobra.Command{
		Use:   "shrink RUN|SCRIPT.yaml",
		Short: "Remove the faults that a violation does not need",
		Long: "Run the script of a saved run again and again with fewer steps, and keep each edit after which the violation\n" +
			"returns. The result is written beside the script, with the suffix -shrunk. Ctrl-C keeps what has been reached.",
		Example: "  holdfast attack shrink runs/attack-myserver-20270104-101500 --jobs 3",
		Args:    exit.Args(1, 1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := cmp.Or(exit.CheckRange("--attempts", shrinker.Attempts, 1, 1000, ""), checkJobsAndTime(shrinker.Jobs, shrinker.Within)); err != nil {
				return err
			}
			t := newTerminal(streams)
			t.json = wantsJSON(c)
			return shrink(c.Context(), t, shrinker, args[0], dir)
		},
	}
	f := c.Flags()
	f.StringVar(&shrinker.Fingerprint, "fingerprint", "", "the violation to keep (default: the first one that the script shows)")
	f.IntVar(&shrinker.Attempts, "attempts", 3, "runs in which the violation may return after an edit")
	f.IntVar(&shrinker.Jobs, "jobs", 1, "number of attempts side by side")
	f.DurationVar(&shrinker.Within, "within", 0, "try no further edit after this time")
	f.StringVar(&dir, "dir", "runs", "directory for saved runs")
	return c
}

func shrink(ctx context.Context, t *terminal, shrinker *search.Shrinker, file, dir string) error {
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		file = filepath.Join(file, attack.ScriptFile)
	}
	test, err := attack.Load(file)
	if err != nil {
		return explain(err)
	}
	if len(test.Script) == 0 {
		return exit.Usagef("give the directory of a run with faults, or the script.yaml in it", "%s has no script", file)
	}
	test.Dir = dir
	shrinker.Tried = func(candidate attack.Test, res *attack.Result) {
		outcome := "the violation did not return"
		if res != nil {
			outcome = shrinker.Fingerprint
		}
		t.log(fmt.Sprintf("%s in %v: %s", plural.Of(len(candidate.Script), "step"), candidate.For, outcome))
	}
	shrunk, res, err := shrinker.Shrink(ctx, *test)
	if errors.Is(err, search.ErrNotReproduced) {
		return exit.With(exit.Failure, err, "raise --attempts")
	} else if err != nil {
		return explain(err)
	}
	out := strings.TrimSuffix(file, filepath.Ext(file)) + "-shrunk.yaml"
	if err := cmp.Or(shrunk.Save(out), t.show(res)); err != nil {
		return err
	}
	t.log(fmt.Sprintf("\n%s has %d of the %s.", out, len(shrunk.Script), plural.Of(len(test.Script), "step")))
	return nil
}
