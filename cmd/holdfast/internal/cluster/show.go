package cluster

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

func (s showCommands) nodes() *cobra.Command {
	return &cobra.Command{
		Use:   "nodes",
		Short: "Show the nodes of a sharded cluster",
		Long: "Show the nodes of a sharded cluster. TARGET counts the partitions that a node should hold, REPLICAS those that it\n" +
			"holds, LEADERS those that it leads. A node is silent after 3 seconds without a heartbeat, and dead after --dead-after\n" +
			"(a server setting); its replicas are then rebuilt on other nodes.",
		Example: "  holdfast cluster nodes\n  holdfast cluster nodes -o json",
		Args:    exit.Args(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.look(c.Context(), func(p *Placement) any { return p.Nodes }, (*Placement).PrintNodes)
		},
	}
}

func (s showCommands) partitions() *cobra.Command {
	var moving bool
	c := &cobra.Command{
		Use:   "partitions",
		Short: "Show the partitions: replicas, leader and progress",
		Long: "Show the partitions of a cluster, and the metadata group, which stores the placement. TARGET lists the nodes that should\n" +
			"hold a partition, the preferred leader first; REPLICAS those that do. EPOCH counts the changes of TARGET.",
		Example: "  holdfast cluster partitions\n  holdfast cluster partitions --moving",
		Args:    exit.Args(0, 0),
	}
	c.Flags().BoolVar(&moving, "moving", false, "only partitions that differ from their target")
	config.Argument(c.Flags(), "moving")
	c.RunE = func(c *cobra.Command, _ []string) error {
		return s.look(c.Context(), func(p *Placement) any { return p.chosen(moving) },
			func(p *Placement, w io.Writer) error { return p.PrintPartitions(w, moving) })
	}
	return c
}

// look queries the placement and prints it.
func (s showCommands) look(ctx context.Context, object func(*Placement) any, print func(*Placement, io.Writer) error) error {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	p, err := s.mover().Look(ctx)
	if err != nil {
		return err
	}
	if !p.known() {
		s.streams.Talk("warning: %s", noDriver)
	}
	return s.show(object(p), func(w io.Writer) error { return print(p, w) }, len(p.problems()) == 0)
}

// show prints the output of a read-only command. With --exit-code it returns an error unless the
// cluster is healthy.
func (s showCommands) show(object any, print func(io.Writer) error, healthy bool) error {
	var err error
	if *s.format == style.JSON {
		err = style.PrintJSON(s.streams.Out, object)
	} else {
		err = print(s.streams.Out)
	}
	if err == nil && s.exitCode && !healthy {
		return exit.Quietly(exit.Unhealthy)
	}
	return err
}

// noDriver warns that the information that only the driver has is missing.
const noDriver = "the metadata leader is unreachable; showing another node's last known state (may be out of date)"

// PrintNodes writes the nodes as a table.
func (p *Placement) PrintNodes(w io.Writer) error {
	var removed []uint64
	err := style.Table(w, "NODE\tADDRESS\tSTATE\tWEIGHT\tZONE\tTARGET\tREPLICAS\tLEADERS\tLAST SEEN", func(row func(cells ...any)) {
		for i := range p.Nodes {
			n := &p.Nodes[i]
			if n.State == stateRemoved {
				removed = append(removed, n.Node)
				continue
			}
			seen := "?"
			if n.SilentMS != nil {
				seen = roughly(*n.SilentMS) + " ago"
			}
			row(n.Node, n.Address, n.shown(), n.Weight, n.Zone, n.Wanted, known(n.Held), n.Leads, seen)
		}
	})
	if err == nil && len(removed) > 0 {
		_, err = fmt.Fprintf(w, "removed permanently: %s\n", strings.ReplaceAll(list(removed), " ", ", "))
	}
	return err
}

// known is the cell of a number that only the driver knows.
func known(n *uint32) string {
	if n == nil {
		return "?"
	}
	return fmt.Sprint(*n)
}

// chosen returns all groups, or only the groups that differ from their target.
func (p *Placement) chosen(moving bool) []PlacedGroup {
	groups := []PlacedGroup{}
	for i := range p.Groups {
		if !moving || p.Groups[i].Phase != phaseOK {
			groups = append(groups, p.Groups[i])
		}
	}
	return groups
}

// PrintPartitions writes the partitions as a table: all, or those that differ from their target.
func (p *Placement) PrintPartitions(w io.Writer, moving bool) error {
	groups := p.chosen(moving)
	if len(groups) == 0 {
		_, err := fmt.Fprintln(w, "Balanced: no partitions are moving.")
		return err
	}
	return style.Table(w, "PARTITION\tEPOCH\tTARGET\tREPLICAS\tLEADER\tPHASE\tTRANSFERRED", func(row func(cells ...any)) {
		for i := range groups {
			g := &groups[i]
			name, leader, transferred := fmt.Sprint(g.Group), "none", "-"
			if g.Metadata {
				name = "metadata"
			}
			if g.Leader != 0 {
				leader = fmt.Sprint(g.Leader)
			}
			if g.BytesTotal > 0 {
				transferred = sizes(g.BytesDone, g.BytesTotal)
			}
			holds, phase := list(g.Holds), g.Phase
			if phase == "" {
				holds, phase, transferred = "?", "?", "?"
			}
			row(name, g.Epoch, list(g.Wanted), holds, leader, phase, transferred)
		}
	})
}

func list(nodes []uint64) string { return strings.Trim(fmt.Sprint(nodes), "[]") }
