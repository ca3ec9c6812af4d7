package live

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// driver asks each running node once, and returns the one that drives the placement, with its
// table. Callers must poll: a healthy cluster has no driver while it hands over the leadership of
// the metadata group.
func (c *Cluster) driver(ctx context.Context) (uint64, *kvpb.PlacementResponse, error) {
	last := errors.New("no node runs")
	for _, id := range c.Up() {
		resp, _, err := c.askPlacement(ctx, id)
		if err == nil && resp.Driver {
			return id, resp, nil
		}
		last = fmt.Errorf("node %d does not drive the placement: %v %v", id, resp, err)
	}
	return 0, nil, last
}

// askPlacement returns a node's table, and which start of the node answered.
func (c *Cluster) askPlacement(ctx context.Context, id uint64) (*kvpb.PlacementResponse, int, error) {
	return callNode(ctx, c, id, "placement by", kvpb.ClusterClient.Placement)
}

// AtRest waits until all partitions are on exactly these nodes, and nothing moves.
func (c *Cluster) AtRest(ctx context.Context, on ...uint64) error {
	_, err := c.PlacementAtRest(ctx, on...)
	return err
}

// PlacementAtRest is like AtRest, and returns the table that has ended the wait.
func (c *Cluster) PlacementAtRest(ctx context.Context, on ...uint64) (*kvpb.PlacementResponse, error) {
	var table *kvpb.PlacementResponse
	err := await(ctx, fmt.Sprintf("all partitions to be on nodes %v", on), func() (bool, error) {
		_, p, err := c.driver(ctx)
		if err != nil {
			return false, err
		}
		if err := settled(p); err != nil {
			return false, err
		}
		used := map[uint64]bool{}
		for _, g := range p.Groups {
			for _, id := range append(g.Wanted, g.Holds...) {
				used[id] = true
				if !slices.Contains(on, id) {
					return false, fmt.Errorf("group %d is on node %d", g.Group, id)
				}
			}
		}
		if len(used) != len(on) {
			return false, fmt.Errorf("the partitions are on nodes %v", used)
		}
		table = p
		return true, nil
	})
	return table, err
}

// settled says which partition does not exist yet, or is moving, according to the driver.
func settled(p *kvpb.PlacementResponse) error {
	if len(p.Groups) != int(p.Partitions)+1 {
		return fmt.Errorf("%d of %d partitions are made", len(p.Groups)-1, p.Partitions)
	}
	for _, g := range p.Groups {
		// On a busy machine a replica may lag for a moment, which moves nothing.
		behind := g.Phase == "under-replicated" && len(g.Behind) > 0 && len(g.Holds) == len(g.Wanted)
		if g.Phase != "ok" && !behind {
			return fmt.Errorf("group %d: %s, wanted on %v, held by %v", g.Group, g.Phase, g.Wanted, g.Holds)
		}
	}
	return nil
}
