package cluster

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func (s memberCommands) add() *cobra.Command {
	var learner bool
	var priority uint8
	c := &cobra.Command{
		Use:   "add NODE=HOST:PORT",
		Short: "Add a node that was started with --join",
		Long: "Add a node. Start it first with `holdfast server --id NODE --join …`; it then waits to be added. It receives the data\n" +
			"while the cluster keeps serving, and becomes a voter when it has caught up.",
		Example: "  holdfast server --id 4 --join 127.0.0.1:7001 --listen 127.0.0.1:7004 --cluster mine --data ./data/4 &\n" +
			"  holdfast cluster add 4=127.0.0.1:7004",
		Args: exit.Args(1, 1),
	}
	c.Flags().BoolVar(&learner, "learner", false, "keep the node a learner: it replicates the data without a vote")
	c.Flags().Uint8Var(&priority, "priority", 0, "nodes with a higher priority are preferred as leader")
	config.Argument(c.Flags(), "learner", "priority")
	c.RunE = func(c *cobra.Command, args []string) error {
		name, address, found := strings.Cut(args[0], "=")
		id, err := nodeID(name)
		if !found || err != nil || connect.CheckAddress(address) != nil {
			return exit.Usagef("example: holdfast cluster add 4=127.0.0.1:7004", "%q is not of the form NODE=HOST:PORT", args[0])
		}
		log, err := s.identify(c.Context(), id, address)
		if err != nil {
			return err
		}
		role := "voter"
		if learner {
			role = "learner"
		}
		return s.change(c.Context(), fmt.Sprintf("add node %d", id),
			&kvpb.ChangeMembersRequest{Change: &kvpb.ChangeMembersRequest_Add{Add: &kvpb.AddMember{
				Node: id, Address: address, AsLearner: learner, Priority: uint32(priority), Store: log,
			}}}, "Node %d is now a %s.", id, role)
	}
	return c
}

// change executes a membership change, and prints the result.
func (s memberCommands) change(ctx context.Context, what string, req *kvpb.ChangeMembersRequest, format string, args ...any) error {
	if _, err := s.execute(ctx, what, changeCall(req)); err != nil {
		return err
	}
	return s.print(done{true}, format, args...)
}

// identify asks the new node for its identity, and returns the id of its log (CLUS-3).
func (s memberCommands) identify(ctx context.Context, id uint64, address string) (uint64, error) {
	is, err := nodestatus.QueryNode(ctx, address)
	if err != nil {
		return 0, exit.With(exit.NotApplied, fmt.Errorf("the new node does not respond at %s: %w", address, err),
			"start it first, with `holdfast server --join`, and use the address that it listens on")
	}
	denied := func(next, format string, args ...any) (uint64, error) {
		return 0, exit.With(exit.Denied, fmt.Errorf("cannot add node %d at %s: %w (nothing was changed)", id, address, fmt.Errorf(format, args...)), next)
	}
	switch {
	case is.Store == 0:
		return denied("start the node with this version of holdfast, and wait until it serves", "it does not report the ID of its log")
	case is.Node != id:
		return denied("correct the ID or the address", "node %d responds at this address", is.Node)
	}
	ctx, cancel := context.WithTimeout(ctx, s.wait)
	defer cancel()
	for _, e := range s.Endpoints {
		member, err := nodestatus.QueryNode(ctx, e)
		if err != nil {
			continue
		}
		switch level := max(is.MaxLevel, 1); {
		case member.Sharded:
			return denied(fmt.Sprintf("run `holdfast server --id %d --join %s --listen %s …`; `holdfast cluster nodes` shows the node when it has joined", id, e, address),
				"cluster %s is sharded, and nodes join it automatically", member.ClusterName)
		case member.Cluster != is.Cluster:
			return denied("start the node with the --cluster of the others", "it belongs to cluster %q, the nodes at --endpoints to cluster %q", is.ClusterName, member.ClusterName)
		case level < member.Level:
			return denied("install a newer version of holdfast on the node", "it supports feature levels up to %d, and the cluster is at level %d", level, member.Level)
		case is.Sharded:
			return denied("start the node with --partitions 0 and an empty data directory", "it was started for a sharded cluster, and cluster %s is unsharded", member.ClusterName)
		}
		return is.Store, nil
	}
	return 0, exit.With(exit.NotApplied, fmt.Errorf("none of the endpoints %s responds (nothing was changed)", strings.Join(s.Endpoints, ", ")), outcome.ReachableHint)
}

// What to do in a sharded cluster instead of changing members.
const (
	allVote       = "use `holdfast cluster drain NODE` to take all replicas off a node, or `holdfast cluster weight NODE N` to change its share"
	leadersFollow = "leaders follow the placement: `holdfast cluster partitions` shows them, `holdfast cluster weight NODE N` changes the share of a node, " +
		"and `drain NODE` takes all replicas off it"
)

// member sets up a command that changes one member.
func (s memberCommands) member(c *cobra.Command, what, now string, request func(id uint64) *kvpb.ChangeMembersRequest) *cobra.Command {
	return onNode(c, 0, func(ctx context.Context, id uint64, _ []string) error {
		what := fmt.Sprintf("%s node %d", what, id)
		if err := s.requireUnsharded(ctx, what, allVote); err != nil {
			return err
		}
		return s.change(ctx, what, request(id), "Node %d is now a %s.", id, now)
	})
}

func (s memberCommands) promote() *cobra.Command {
	return s.member(&cobra.Command{
		Use: "promote NODE", Short: "Make a learner a voter, once it has caught up", Example: "  holdfast cluster promote 4",
	}, "promote", "voter", func(id uint64) *kvpb.ChangeMembersRequest {
		return &kvpb.ChangeMembersRequest{Change: &kvpb.ChangeMembersRequest_Promote{Promote: &kvpb.PromoteMember{Node: id}}}
	})
}

func (s memberCommands) demote() *cobra.Command {
	return s.member(&cobra.Command{
		Use: "demote NODE", Short: "Make a voter a learner, which replicates the data without a vote", Example: "  holdfast cluster demote 4",
	}, "demote", "learner", func(id uint64) *kvpb.ChangeMembersRequest {
		return &kvpb.ChangeMembersRequest{Change: &kvpb.ChangeMembersRequest_Demote{Demote: &kvpb.DemoteMember{Node: id}}}
	})
}

func (s memberCommands) priority() *cobra.Command {
	return onNode(&cobra.Command{
		Use:     "priority NODE N",
		Short:   "Set the priority of a node as leader (0 to 255)",
		Example: "  holdfast cluster priority 1 10",
	}, 1, func(ctx context.Context, id uint64, args []string) error {
		n, err := strconv.ParseUint(args[0], 10, 8)
		if err != nil {
			return exit.Usagef("example: holdfast cluster priority 1 10", "the priority must be a number from 0 to 255, got %q", args[0])
		}
		what := fmt.Sprintf("set the priority of node %d", id)
		if err := s.requireUnsharded(ctx, what, leadersFollow); err != nil {
			return err
		}
		return s.change(ctx, what, &kvpb.ChangeMembersRequest{Change: &kvpb.ChangeMembersRequest_SetPriority{
			SetPriority: &kvpb.SetPriority{Node: id, Priority: uint32(n)},
		}}, "Priority of node %d set to %d.", id, n)
	})
}

func (s memberCommands) transfer() *cobra.Command {
	return &cobra.Command{
		Use:   "transfer-leader [NODE]",
		Short: "Transfer leadership to a node, or to the best candidate",
		Long: "Transfer leadership. Clients only see a short delay. Without NODE the leader chooses the successor: by priority, then\n" +
			"by the most complete log.",
		Example: "  holdfast cluster transfer-leader 2",
		Args:    exit.Args(0, 1),
		RunE: func(c *cobra.Command, args []string) error {
			to := uint64(0)
			if len(args) == 1 {
				var err error
				if to, err = nodeID(args[0]); err != nil {
					return err
				}
			}
			const what = "transfer leadership"
			if err := s.requireUnsharded(c.Context(), what, leadersFollow); err != nil {
				return err
			}
			term := uint64(0)
			if to == 0 {
				// "Another node" is defined only once the leader is known.
				before, err := members(nodestatus.QueryAll(c.Context(), s.Endpoints))
				if err != nil {
					return err
				}
				term = before.Term
			}
			a, err := s.execute(c.Context(), what, transferCall(to, term))
			if err != nil {
				return err
			}
			return s.print(map[string]uint64{"leader": a.leads}, "Node %d is now the leader.", a.leads)
		},
	}
}
