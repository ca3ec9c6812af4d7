package dev

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/shell"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/env"
)

// commands are the additional commands of the shell of a dev cluster.
func (c *Cluster) commands() []shell.Command {
	return append([]shell.Command{
		{Name: "NODES", Help: "show the nodes: state, leaders, sides of a network partition", Run: c.nodes},
		{Name: "STOP", Usage: "N", Help: "shut node N down gracefully", Min: 1, Max: 1, Run: c.stop},
		{Name: "KILL", Usage: "N | LEADER", Help: "kill a node abruptly (kill -9); LEADER picks the node that leads the most partitions", Min: 1, Max: 1, Run: c.kill},
		{Name: "START", Usage: "N", Help: "restart node N with its data", Min: 1, Max: 1, Run: c.start},
		{Name: "RESTART", Usage: "N", Help: "stop node N, if it is running, and start it again", Min: 1, Max: 1, Run: c.restart},
		{
			Name: "SPLIT", Aliases: []string{"ISOLATE", "PARTITION"}, Usage: "N ... [| N ...]", Min: 1, Max: -1, Run: c.split,
			Help: "simulate a network partition, e.g. SPLIT 1 | 2 3",
		},
		{Name: "HEAL", Help: "restore the network", Run: c.heal},
	}, c.placing()...)
}

// node parses the id of a node, and checks that the node is running or stopped, as required.
func (c *Cluster) node(ctx context.Context, word string, running bool) (env.NodeID, error) {
	if running && strings.EqualFold(word, "leader") {
		if id := c.leader(ctx); id != 0 {
			return id, nil
		}
		return 0, exit.With(exit.NotApplied, errors.New("the cluster has no leader"), "NODES shows the nodes; START one that is down, or HEAL the network")
	}
	id, err := c.number(word)
	if err != nil {
		return 0, err
	}
	up := c.servers[id] != nil
	switch {
	case up && !running:
		return 0, exit.Usagef("NODES shows the nodes", "node %d is already running", id)
	case !up && running:
		return 0, exit.Usagef(fmt.Sprintf("START %d starts it", id), "node %d is not running", id)
	}
	return id, nil
}

func (c *Cluster) number(word string) (env.NodeID, error) {
	n, err := strconv.ParseUint(word, 10, 64)
	id := env.NodeID(n)
	if err != nil || c.members[id] == "" {
		return 0, exit.Usagef("NODES shows the nodes", "there is no node %s", style.Bytes([]byte(word)))
	}
	return id, nil
}

func (c *Cluster) stop(ctx context.Context, s *shell.Session, args []string) error {
	id, err := c.node(ctx, args[0], true)
	if err != nil {
		return err
	}
	if err := c.StopNode(ctx, id); err != nil {
		return err
	}
	return s.Print(fmt.Sprintf("Node %d stopped", id), c.row(ctx, id))
}

func (c *Cluster) kill(ctx context.Context, s *shell.Session, args []string) error {
	id, err := c.node(ctx, args[0], true)
	if err != nil {
		return err
	}
	c.KillNode(id)
	return s.Print(fmt.Sprintf("Node %d killed", id), c.row(ctx, id))
}

func (c *Cluster) start(ctx context.Context, s *shell.Session, args []string) error {
	id, err := c.node(ctx, args[0], false)
	if err != nil {
		return err
	}
	if err := c.StartNode(id); err != nil {
		return err
	}
	return s.Print(fmt.Sprintf("Node %d started", id), c.row(ctx, id))
}

func (c *Cluster) restart(ctx context.Context, s *shell.Session, args []string) error {
	id, err := c.number(args[0])
	if err != nil {
		return err
	}
	if c.servers[id] != nil {
		if err := c.StopNode(ctx, id); err != nil {
			return err
		}
	}
	return c.start(ctx, s, args)
}

func (c *Cluster) split(_ context.Context, s *shell.Session, args []string) error {
	const example = "example: SPLIT 1 | 2 3"
	sides := [][]env.NodeID{nil}
	seen := map[env.NodeID]bool{}
	for _, word := range strings.Fields(strings.ReplaceAll(strings.Join(args, " "), "|", " | ")) {
		if word == "|" {
			sides = append(sides, nil)
			continue
		}
		id, err := c.number(word)
		if err != nil {
			return err
		}
		if seen[id] {
			return exit.Usagef(example, "node %d is on two sides", id)
		}
		seen[id] = true
		sides[len(sides)-1] = append(sides[len(sides)-1], id)
	}
	if rest := slices.DeleteFunc(c.IDs(), func(id env.NodeID) bool { return seen[id] }); len(rest) > 0 {
		sides = append(sides, rest)
	}
	sides = slices.DeleteFunc(sides, func(side []env.NodeID) bool { return len(side) == 0 })
	if len(sides) < 2 {
		return exit.Usagef(example, "at least two sides must have nodes")
	}
	c.cut.Split(sides)
	var names []string
	for _, side := range sides {
		names = append(names, strings.Trim(fmt.Sprint(side), "[]"))
	}
	return s.Print("Network split: "+strings.Join(names, " | ")+" (your commands still reach all nodes; HEAL restores the network)",
		struct {
			Sides [][]env.NodeID `json:"sides"`
		}{sides})
}

func (c *Cluster) heal(_ context.Context, s *shell.Session, _ []string) error {
	c.cut.Heal()
	return s.Print("Network restored", struct {
		Sides [][]env.NodeID `json:"sides"`
	}{[][]env.NodeID{c.IDs()}})
}
