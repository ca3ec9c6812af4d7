package operations

import (
	"context"
	"slices"

	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// NewRelocation stops a healed sharded cluster, and starts it with new addresses for some or all of
// its nodes, as docs/operate/nodes.md describes. Every partition must serve again,
// although the routing table and the data directories have only the old addresses.
func NewRelocation(r *inprocess.Run) *inprocess.Activity {
	s := r.Stream("relocation")
	// Nodes that have joined would need the new addresses of each other, which they are not given.
	if s.IntN(4) > 0 || !r.Plan.Sharded() || r.Plan.Has(plan.Join) || r.Plan.Has(plan.HangDisk) {
		return nil
	}
	return &inprocess.Activity{Finale: func(ctx context.Context) error {
		running := slices.DeleteFunc(slices.Clone(r.Cluster.Nodes), func(n *inprocess.Node) bool { return n.Server() == nil })
		if len(running) == 0 {
			return nil
		}
		r.Cluster.Each(func(n *inprocess.Node) { n.Stop() })
		s.Shuffle(len(running), func(i, j int) { running[i], running[j] = running[j], running[i] })
		for _, n := range running[s.IntN(len(running)):] {
			n.Move()
			r.Logf("%v moves to %s", n, n.Address())
		}
		for _, n := range running {
			_ = n.Start() // Start reports an error that no fault explains
		}
		if _, err := r.Operator.ScanAll(ctx, absentKeys); err != nil {
			return err
		}
		r.Count("clusters relocated", 1)
		return nil
	}}
}
