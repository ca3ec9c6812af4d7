package inprocess

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleSettings requires that a sharded cluster has the settings with which its nodes were
// started, unless the operator has changed them.
const OracleSettings = "settings"

// settingsCheck compares the placement table with the configurations of the servers. A lost zone or
// weight harms no client until a whole zone fails, so no other oracle notices it.
type settingsCheck struct {
	run *Run
	// configs has the last *server.Config of each node, by its number.
	configs sync.Map
}

func newSettingsCheck(r *Run) *Activity {
	if !r.Plan.Sharded() {
		return nil
	}
	c := &settingsCheck{run: r}
	r.Cluster.Configure = append(r.Cluster.Configure, func(n *Node, cfg *server.Config) { c.configs.Store(uint64(n.Number), new(*cfg)) })
	return &Activity{Finish: c.finish}
}

func (c *settingsCheck) finish(ctx context.Context) error {
	if c.run.Plan.Has(plan.HangDisk) { // a node with a hung disk may claim to lead forever
		return nil
	}
	o := NewOperator(c.run)
	defer o.Close()
	var table *kvpb.PlacementResponse
	if !o.Insist(ctx, func(ctx context.Context, _ *Node, cluster kvpb.ClusterClient) bool {
		table, _ = cluster.Placement(ctx, &kvpb.PlacementRequest{}) // after an error it is nil
		return table != nil && table.Code == kvpb.Code_OK
	}) {
		return errors.New("no node returned the placement table")
	}
	for _, n := range table.Nodes {
		if cfg, started := c.configs.Load(n.Node); started && n.State != placement.Removed.String() {
			c.compare(table, n, cfg.(*server.Config))
		}
	}
	return nil
}

func (c *settingsCheck) compare(table *kvpb.PlacementResponse, n *kvpb.PlacedNode, cfg *server.Config) {
	replicasRequested := slices.ContainsFunc(c.run.Plan.Faults, func(f plan.Fault) bool {
		return f.Kind == plan.SetReplicas && f.Param == int64(table.Replicas)
	})
	for _, s := range []struct {
		name      string
		got, want any
		changed   bool
	}{
		{"partitions", int(table.Partitions), cfg.Partitions, false},
		{"replicas", int(table.Replicas), cfg.Replicas, replicasRequested},
		{"address", n.Address, cfg.Members[cfg.Node], false},
		{"zone", n.Zone, cfg.Zone, c.run.Plan.Has(plan.Rezone)},
		{"weight", n.Weight, cmp.Or(cfg.Weight, hashing.DefaultWeight), c.run.Plan.Has(plan.Reweight)},
	} {
		if s.got != s.want && !s.changed {
			c.run.Report(verdict.Violationf(OracleSettings, s.name, "node %d was started with the %s %#v, but the table has %#v", n.Node, s.name, s.want, s.got))
		}
	}
	c.run.Count("nodes whose settings were checked", 1)
}
