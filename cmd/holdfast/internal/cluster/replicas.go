package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
)

const setReplicas = "set the number of replicas"

func (s nodeCommands) replicas() *cobra.Command {
	var noWait, force bool
	c := &cobra.Command{
		Use:   "replicas N",
		Short: fmt.Sprintf("Set the number of replicas of each partition (1 to %d)", placement.MaxReplicas),
		Long: "Set the number of replicas of each partition while the cluster keeps serving. With 3 replicas one node can fail, and\n" +
			"with 5 two. The command returns when all partitions have the new number.\n\n" +
			"Lowering the number deletes copies, and needs --force. A partition with a silent or lagging replica waits rather than\n" +
			"give up one that works.",
		Example: "  holdfast cluster replicas 5\n  holdfast cluster replicas 3 --force",
		Args:    exit.Args(1, 1),
	}
	c.Flags().BoolVar(&noWait, "no-wait", false, "return as soon as the number is recorded")
	c.Flags().BoolVar(&force, "force", false, "allow fewer replicas than now, or more than there are nodes")
	config.Argument(c.Flags(), "no-wait", "force")
	c.RunE = func(c *cobra.Command, args []string) error {
		n, err := strconv.Atoi(args[0])
		if err != nil || n < 1 || n > placement.MaxReplicas {
			return exit.Usagef("example: holdfast cluster replicas 5", "the number of replicas must be 1 to %d, got %q", placement.MaxReplicas, args[0])
		}
		return s.changeReplicas(c.Context(), n, force, !noWait)
	}
	return c
}

func (s nodeCommands) changeReplicas(ctx context.Context, n int, force, wait bool) error {
	if err := s.requireSharded(ctx, setReplicas); err != nil {
		return err
	}
	m := s.mover()
	if err := m.Follow(s.streams, func() error { return m.recordReplicas(ctx, n, force) }); err != nil {
		return err
	}
	if n%2 == 0 {
		s.streams.Talk("warning: %d replicas tolerate no more failures than %d, and need one more for a majority", n, n-1)
	}
	if !wait {
		return s.print(done{false}, "The number of replicas is set to %d; `holdfast cluster rebalance --watch` shows the progress.", n)
	}
	r := &resizing{replicas: n}
	err := m.Follow(s.streams, func() error {
		return m.await(ctx, setReplicas, func(ctx context.Context) (bool, look, error) { return r.poll(ctx, m) })
	})
	switch {
	case err != nil:
		return err
	case r.possible < n:
		return s.print(done{true}, "The number of replicas is set to %d. Partitions have %d until more nodes are available.", n, r.possible)
	}
	return s.print(done{true}, "Every partition has %s.", plural.Of(n, "replica"))
}

// recordReplicas requests a number of replicas, and returns when the cluster has recorded it. All
// attempts name the same table, so that none of them can undo a later change (PLACE-15).
func (m *Mover) recordReplicas(ctx context.Context, n int, force bool) error {
	req := &kvpb.SetReplicasRequest{Replicas: uint32(n), Force: force}
	_, err := m.request(ctx, setReplicas, func(ctx context.Context, c kvpb.ClusterClient) (reply, error) {
		if req.TableVersion == 0 {
			p, err := c.Placement(ctx, &kvpb.PlacementRequest{})
			if err != nil || !p.Driver {
				return reply{code: kvpb.Code_NOT_LEADER, message: "the metadata group has no leader", leader: p.GetLeaderAddress()}, err
			}
			req.TableVersion = p.TableVersion
		}
		resp, err := c.SetReplicas(ctx, req)
		if status.Code(err) == codes.Unimplemented {
			return reply{code: kvpb.Code_INVALID, message: "a node runs an older version", next: "upgrade all nodes first"}, nil
		}
		return replyOf(resp, resp.GetCode() == kvpb.Code_OK), err
	})
	return err
}

// resizing follows a change of the number of replicas.
type resizing struct {
	replicas int
	// recorded is set once a driver has reported the new number.
	recorded bool
	// possible is how many replicas the nodes can hold, as of the last poll.
	possible int
}

func (r *resizing) poll(ctx context.Context, m *Mover) (over bool, _ look, _ error) {
	p, err := m.Ask(ctx)
	switch {
	case err != nil:
		return false, look{}, err
	case p.known() && r.recorded && int(p.Replicas) != r.replicas:
		return false, look{}, exit.With(exit.Failure, fmt.Errorf("the number of replicas was changed to %d in the meantime", p.Replicas),
			"`holdfast cluster rebalance --watch` shows the progress")
	case !p.known() || int(p.Replicas) != r.replicas: // A driver that was replaced may report the old number.
		const text = "progress unknown, the metadata leader is unreachable"
		return false, look{news: text, text: text}, nil
	}
	r.recorded, r.possible = true, min(r.replicas, p.usable(0))
	finished := 0
	for i := range p.Groups {
		if g := &p.Groups[i]; !g.Metadata && r.finished(g) {
			finished++
		}
	}
	progress, waiting := p.Progress(), p.awaited()
	news := fmt.Sprintf("%d of %s done", finished, plural.Of(int(p.Partitions), "partition"))
	return finished == int(p.Partitions), look{news: news + waiting, text: news + progress.rest() + waiting, pace: p.pace()}, nil
}

// finished reports whether a partition has as many voters as it can have. A dropped replica may
// still have to be deleted, which a silent node does only when it is back.
func (r *resizing) finished(g *PlacedGroup) bool {
	fits := func(nodes []uint64) bool { return len(nodes) >= r.possible && len(nodes) <= r.replicas }
	return fits(g.Wanted) && fits(g.Holds) && g.Phase != phaseSwapping
}

// awaited names a node that keeps partitions from changing, as the end of a line of progress.
func (p *Placement) awaited() string {
	for i := range p.Nodes {
		n := &p.Nodes[i]
		lags := slices.ContainsFunc(p.Groups, func(g PlacedGroup) bool { return slices.Contains(g.Behind, n.Node) })
		switch {
		case n.State == stateRemoved || n.Dead:
		case n.silent():
			return fmt.Sprintf("; waiting for node %d, which is silent", n.Node)
		case n.Obstacle != "":
			return fmt.Sprintf("; waiting for node %d, which is %s", n.Node, n.Obstacle)
		case lags:
			return fmt.Sprintf("; waiting for node %d, which lags", n.Node)
		}
	}
	return ""
}
