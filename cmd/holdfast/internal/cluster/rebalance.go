package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

func (s showCommands) rebalance() *cobra.Command {
	var watch bool
	c := &cobra.Command{
		Use:   "rebalance",
		Short: "Show the progress of rebalancing: partitions, bytes, estimated time",
		Long: "Show the progress of rebalancing. Partitions move automatically when a node joins, is drained, dies, or gets another\n" +
			"weight or zone. --watch continues until the cluster is balanced, and exits with 1 if there is no progress for --wait.",
		Example: "  holdfast cluster rebalance\n  holdfast cluster rebalance --watch",
		Args:    exit.Args(0, 0),
	}
	c.Flags().BoolVar(&watch, "watch", false, "continue until the cluster is balanced")
	config.Argument(c.Flags(), "watch")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if watch {
			return s.watch(c.Context())
		}
		return s.look(c.Context(), func(p *Placement) any { return p.Progress() }, (*Placement).PrintProgress)
	}
	return c
}

// steadyPolls is the number of consecutive polls of a balanced cluster that end a watch. A node
// that was just started or drained may show up only in the second poll.
const steadyPolls = 2

// watch shows the progress until nothing moves.
func (s showCommands) watch(ctx context.Context) error {
	m := s.mover()
	l := s.streams.OutLive(*s.format != style.Text)
	defer l.End()
	stalled := newStall(s.wait)
	var problems []string
	rest := 0
	for {
		p, err := m.Ask(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && exit.Code(err) != exit.NotApplied:
			return err
		case err != nil || !p.known():
			problems = []string{noDriver}
			l.Show(noDriver, noDriver)
		default:
			g := p.Progress()
			problems = texts(p.problems())
			if g.AtRest || p.exhausted() {
				rest++
			} else {
				rest = 0
			}
			if err := s.showProgress(l, &g); err != nil || rest == steadyPolls && g.AtRest {
				return err
			}
			if rest == steadyPolls {
				l.End()
				return stuck("", problems)
			}
			stalled.note(p.pace())
		}
		if stalled.over() {
			l.End()
			return stuck(fmt.Sprintf(" (no progress for %v)", s.wait), problems)
		}
		if !sleep.For(ctx, m.interval()) {
			return nil
		}
	}
}

func stuck(since string, problems []string) error {
	return exit.With(exit.Failure, fmt.Errorf("rebalancing is stuck%s: %s", since, strings.Join(problems, "; ")), "`holdfast cluster status` shows the problems")
}

func (s showCommands) showProgress(l *style.Live, g *Progress) error {
	if *s.format != style.JSON {
		l.Show(fmt.Sprint(g.Phases, g.Metadata, g.Copies), g.String())
		return nil
	}
	data, err := json.Marshal(g)
	l.Show(string(data), string(data))
	return err
}
