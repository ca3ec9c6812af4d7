package dev

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/shell"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// joinTime bounds the wait for a node to join, moveTime the wait for partitions to move, and
	// stillTime the time without progress.
	joinTime  = 30 * time.Second
	moveTime  = 5 * time.Minute
	stillTime = 30 * time.Second
	// mostNodes bounds the number of nodes in one process, including nodes that joined.
	mostNodes = 16
)

// placing returns the shell commands for leadership and, in a sharded cluster, for the placement.
func (c *Cluster) placing() []shell.Command {
	sharded := []shell.Command{
		{Name: "JOIN", Help: "start another node; partitions move to it automatically", Least: joinTime, Run: c.join},
		{Name: "DRAIN", Usage: "N [FORCE]", Help: "move all replicas off node N; FORCE drops those that no other node can take", Min: 1, Max: 2, Least: moveTime, Run: c.drain},
		{Name: "UNDRAIN", Usage: "N", Help: "return a drained node to service", Min: 1, Max: 1, Run: c.undrain},
		{Name: "REMOVE", Usage: "N [FORCE]", Help: "drain node N and remove it permanently; FORCE for a dead node", Min: 1, Max: 2, Least: moveTime, Run: c.remove},
		{Name: "PLACEMENT", Help: "show the partitions: replicas, leaders, progress", Run: c.placement},
	}
	if c.Sharded() {
		return append(sharded, shell.Command{Name: "TRANSFER", Hidden: true, Max: -1, Run: leadersFollow})
	}
	for i := range sharded {
		sharded[i] = shell.Command{Name: sharded[i].Name, Hidden: true, Max: -1, Run: onlySharded}
	}
	return append(sharded, shell.Command{
		Name: "TRANSFER", Usage: "[N]", Help: "transfer leadership to node N, or to the best candidate", Max: 1, Run: c.transfer,
	})
}

func onlySharded(context.Context, *shell.Session, []string) error {
	return exit.With(exit.Denied, errors.New("this cluster is unsharded"), "start a sharded one: `holdfast dev --partitions 16 --ephemeral`")
}

func leadersFollow(context.Context, *shell.Session, []string) error {
	return exit.With(exit.Denied, errors.New("each partition has its own leader, which follows the placement"),
		"PLACEMENT shows the leaders; DRAIN N takes all replicas off a node, KILL N triggers a failover")
}

func (c *Cluster) mover() *cluster.Mover {
	return &cluster.Mover{Endpoints: c.Endpoints(), StallTimeout: stillTime}
}

// join starts another node and waits until the cluster knows it (DEV-4).
func (c *Cluster) join(ctx context.Context, s *shell.Session, _ []string) error {
	if len(c.members) >= mostNodes {
		return exit.With(exit.Denied, fmt.Errorf("one process can run at most %d nodes", mostNodes), "REMOVE one first")
	}
	id := c.mark.next()
	c.mark.Joining = id
	if err := writeMarker(c.dir, c.mark); err != nil {
		return err
	}
	if c.servers[id] == nil {
		c.members[id] = c.addressOf(id)
		c.cut.Add(id, c.members[id])
		if err := c.StartNode(id); err != nil {
			delete(c.members, id)
			return err
		}
	}
	m := c.mover()
	if err := m.Follow(s.Streams, func() error { return awaitJoined(ctx, m, id) }); err != nil {
		return err
	}
	c.mark.Joined, c.mark.Joining = append(c.mark.Joined, id), 0
	if err := writeMarker(c.dir, c.mark); err != nil {
		return err
	}
	return s.Print(fmt.Sprintf("Node %d joined at %s; PLACEMENT shows partitions moving to it", id, c.members[id]), c.row(ctx, id))
}

func awaitJoined(ctx context.Context, m *cluster.Mover, id env.NodeID) error {
	for {
		m.Say("joining", fmt.Sprintf("waiting for node %d to join", id))
		p, err := m.Ask(ctx)
		if err == nil && slices.ContainsFunc(p.Nodes, func(n cluster.PlacedNode) bool { return n.Node == uint64(id) }) {
			return nil
		}
		if !sleep.For(ctx, 100*time.Millisecond) {
			return exit.With(exit.Unknown, fmt.Errorf("node %d is running, but has not joined the cluster yet", id),
				"a majority of the metadata group must be up and connected (NODES); JOIN waits again")
		}
	}
}

func (c *Cluster) drain(ctx context.Context, s *shell.Session, args []string) error {
	id, force, err := c.forced(args)
	if err != nil {
		return err
	}
	m := c.mover()
	if err := m.Follow(s.Streams, func() error { return m.Drain(ctx, uint64(id), force) }); err != nil {
		return err
	}
	return s.Print(fmt.Sprintf("Node %d is drained: it no longer holds any replicas", id), c.row(ctx, id))
}

// forced reads the arguments N [FORCE].
func (c *Cluster) forced(args []string) (env.NodeID, bool, error) {
	id, err := c.number(args[0])
	if err == nil && len(args) == 2 && !strings.EqualFold(args[1], "force") {
		err = exit.Usagef("usage: N [FORCE]", "expected FORCE, got %s", style.Bytes([]byte(args[1])))
	}
	return id, len(args) == 2, err
}

func (c *Cluster) undrain(ctx context.Context, s *shell.Session, args []string) error {
	id, err := c.number(args[0])
	if err != nil {
		return err
	}
	m := c.mover()
	err = m.Follow(s.Streams, func() error {
		return m.Manage(ctx, fmt.Sprintf("undrain node %d", id), &kvpb.ManageNodeRequest{Node: uint64(id), Action: kvpb.NodeAction_UNDRAIN})
	})
	if err != nil {
		return err
	}
	return s.Print(fmt.Sprintf("Node %d is back in service; PLACEMENT shows partitions moving to it", id), c.row(ctx, id))
}

func (c *Cluster) remove(ctx context.Context, s *shell.Session, args []string) error {
	id, force, err := c.forced(args)
	if err != nil {
		return err
	}
	m := c.mover()
	err = m.Follow(s.Streams, func() error { return m.Remove(ctx, uint64(id), force) })
	switch {
	case exit.Code(err) == exit.Denied && !force:
		return exit.With(exit.Denied, err, fmt.Sprintf("JOIN starts another node; DRAIN %d FORCE continues with fewer replicas", id))
	case err != nil:
		return err
	}
	c.mark.Removed = append(c.mark.Removed, id)
	if err := writeMarker(c.dir, c.mark); err != nil {
		return err
	}
	if c.servers[id] != nil {
		err = c.StopNode(ctx, id)
	}
	row := c.row(ctx, id)
	row.State = "removed"
	delete(c.members, id)
	delete(c.stopped, id)
	return errors.Join(err, s.Print(fmt.Sprintf("Node %d is removed and stopped", id), row))
}

func (c *Cluster) placement(ctx context.Context, s *shell.Session, _ []string) error {
	p, err := c.mover().Look(ctx)
	switch {
	case err != nil:
		return err
	case s.Format == style.JSON:
		return s.Print("", p)
	}
	return errors.Join(p.PrintPartitions(s.Streams.Out, false), p.PrintProgress(s.Streams.Out))
}

func (c *Cluster) transfer(ctx context.Context, s *shell.Session, args []string) error {
	var to env.NodeID
	if len(args) == 1 {
		var err error
		if to, err = c.node(ctx, args[0], true); err != nil {
			return err
		}
	}
	from, err := c.node(ctx, "leader", true)
	if err != nil {
		return err
	}
	resp, err := c.HandOver(ctx, from, to)
	switch {
	case err != nil:
		return exit.With(exit.Failure, fmt.Errorf("cannot ask node %d to transfer leadership: %w", from, err), "NODES shows the nodes")
	case resp.Code == kvpb.Code_INVALID:
		return exit.With(exit.Denied, errors.New(resp.Message), "NODES shows the nodes")
	case resp.Code != kvpb.Code_OK:
		return exit.With(exit.NotApplied, errors.New(resp.Message), "retry; NODES shows the leader")
	}
	leader := env.NodeID(resp.LeaderNode)
	return s.Print(fmt.Sprintf("Node %d is now the leader", leader), c.row(ctx, leader))
}
