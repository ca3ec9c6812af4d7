package cluster

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
)

func (s nodeCommands) drain() *cobra.Command {
	var noWait, force bool
	c := &cobra.Command{
		Use:   "drain NODE",
		Short: "Move all replicas off a node",
		Long: "Move all replicas off a node while the cluster keeps serving. The node stays in the cluster, but gets no new replicas\n" +
			"until `undrain`. The command returns when the node holds no replicas.\n\n" +
			"A replica that no other node can take stays: with three nodes and three replicas the drain waits until another node\n" +
			"joins. With --force the node drops such replicas, and partitions continue with fewer.",
		Example: "  holdfast cluster drain 4\n  holdfast cluster drain 4 --no-wait && holdfast cluster rebalance --watch",
	}
	c.Flags().BoolVar(&noWait, "no-wait", false, "return as soon as the drain is recorded")
	c.Flags().BoolVar(&force, "force", false, "drop replicas that no other node can take")
	config.Argument(c.Flags(), "no-wait", "force")
	return onNode(c, 0, func(ctx context.Context, id uint64, _ []string) error {
		if noWait {
			return s.record(ctx, fmt.Sprintf("drain node %d", id), done{false}, &kvpb.ManageNodeRequest{Node: id, Action: kvpb.NodeAction_DRAIN, Force: force},
				"Node %d is being drained; `holdfast cluster rebalance --watch` shows the progress.", id)
		}
		if err := s.requireSharded(ctx, fmt.Sprintf("drain node %d", id)); err != nil {
			return err
		}
		m := s.mover()
		if force {
			s.warn(ctx, m, id)
		}
		if err := m.Follow(s.streams, func() error { return m.Drain(ctx, id, force) }); err != nil {
			return err
		}
		return s.print(done{true}, "Node %d is drained: it no longer holds any replicas.", id)
	})
}

// warn warns before a forced drain if partitions will lose replicas.
func (s nodeCommands) warn(ctx context.Context, m *Mover, id uint64) {
	p, err := m.Ask(ctx)
	if err != nil {
		return // the command itself will say so
	}
	if n := p.node(id); n != nil && n.State != stateRemoved && p.full(id) {
		s.streams.Talk("warning: %s: partitions will have fewer replicas until another node joins", p.tooFew(id))
	}
}

// record requests a change to a node, and returns when the cluster has recorded it.
func (s nodeCommands) record(ctx context.Context, what string, object any, req *kvpb.ManageNodeRequest, format string, args ...any) error {
	if err := s.requireSharded(ctx, what); err != nil {
		return err
	}
	m := s.mover()
	if err := m.Follow(s.streams, func() error { return m.Manage(ctx, what, req) }); err != nil {
		return err
	}
	return s.print(object, format, args...)
}

func (s nodeCommands) undrain() *cobra.Command {
	return onNode(&cobra.Command{
		Use:     "undrain NODE",
		Short:   "Return a drained node to service",
		Long:    "Return a drained node to service: partitions move back to it, as `rebalance` shows.",
		Example: "  holdfast cluster undrain 4",
	}, 0, func(ctx context.Context, id uint64, _ []string) error {
		return s.record(ctx, fmt.Sprintf("undrain node %d", id), done{true}, &kvpb.ManageNodeRequest{Node: id, Action: kvpb.NodeAction_UNDRAIN},
			"Node %d is back in service.", id)
	})
}

func (s nodeCommands) weight() *cobra.Command {
	return onNode(&cobra.Command{
		Use:   "weight NODE N",
		Short: fmt.Sprintf("Set the relative capacity of a node (1 to %d, default %d)", hashing.MaxWeight, hashing.DefaultWeight),
		Long: "Set the relative capacity of a node: a node with weight 200 gets twice as many replicas as one with 100. `balance`\n" +
			"shows the resulting shares, `rebalance` the partitions that move.",
		Example: "  holdfast cluster weight 4 200       # twice as many replicas as others",
	}, 1, func(ctx context.Context, id uint64, args []string) error {
		n, err := strconv.ParseUint(args[0], 10, 32)
		if err != nil || n < 1 || n > hashing.MaxWeight {
			return exit.Usagef("example: holdfast cluster weight 4 200; to take all replicas off a node, drain it",
				"the weight must be a number from 1 to %d, got %q", hashing.MaxWeight, args[0])
		}
		return s.record(ctx, fmt.Sprintf("set the weight of node %d", id), done{true},
			&kvpb.ManageNodeRequest{Node: id, Action: kvpb.NodeAction_SET_WEIGHT, Weight: uint32(n)}, "Weight of node %d set to %d.", id, n)
	})
}

func (s nodeCommands) zone() *cobra.Command {
	return onNode(&cobra.Command{
		Use:   "zone NODE ZONE",
		Short: "Set a node's failure domain (rack, availability zone)",
		Long: "Set a node's failure domain. The replicas of a partition are spread over zones as evenly as possible; a node without\n" +
			"a zone (\"\") is its own failure domain. `rebalance` shows the partitions that move.",
		Example: "  holdfast cluster zone 4 rack-7\n  holdfast cluster zone 4 ''",
	}, 1, func(ctx context.Context, id uint64, args []string) error {
		if len(args[0]) > placement.MaxZone {
			return exit.Usagef("use a shorter name", "the zone must have at most %d bytes, got %d", placement.MaxZone, len(args[0]))
		}
		now := "set to " + style.Bytes([]byte(args[0]))
		if args[0] == "" {
			now = "cleared"
		}
		return s.record(ctx, fmt.Sprintf("set the zone of node %d", id), done{true},
			&kvpb.ManageNodeRequest{Node: id, Action: kvpb.NodeAction_SET_ZONE, Zone: args[0]}, "Zone of node %d %s.", id, now)
	})
}

func (s nodeCommands) remove() *cobra.Command {
	var force bool
	c := &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a node permanently",
		Long: "Remove a node from the cluster, even if it is down or the leader. Its ID cannot be reused.\n\n" +
			"In a sharded cluster all replicas are first moved off the node, as by `drain`. If no other node can take them, the\n" +
			"command is rejected: add a node first, or use `drain --force`. With --force a dead node is removed at once, and its\n" +
			"replicas are rebuilt from the others. A node that a partition needs for a majority cannot be removed.\n\n" +
			"In an unsharded cluster a majority of the old members and one of the remaining members must be up. The node keeps its\n" +
			"data directory: stop it afterwards.",
		Example: "  holdfast cluster remove 3\n  holdfast cluster remove 3 --force",
	}
	c.Flags().BoolVar(&force, "force", false, "the node is dead and will not come back")
	config.Argument(c.Flags(), "force")
	return onNode(c, 0, func(ctx context.Context, id uint64, _ []string) error {
		what := fmt.Sprintf("remove node %d", id)
		sharded, err := s.sharded(ctx, what)
		if err == nil && sharded {
			m := s.mover()
			err = m.Follow(s.streams, func() error { return m.Remove(ctx, id, force) })
		} else if err == nil {
			_, err = s.execute(ctx, what, changeCall(&kvpb.ChangeMembersRequest{Change: &kvpb.ChangeMembersRequest_Remove{Remove: &kvpb.RemoveMember{Node: id}}}))
		}
		if err != nil {
			return err
		}
		return s.print(done{true}, "Node %d is removed.", id)
	})
}
