package inprocess

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// newUpgrade returns the plan's rolling upgrade. The old program is the current one, limited to a
// lower feature level.
func newUpgrade(r *Run) *Activity {
	u := r.Plan.Upgrade
	if u == nil {
		return &Activity{Monitor: r.awaitHighestLevel, Finish: r.requireHighestLevel}
	}
	for _, n := range r.Cluster.Nodes {
		n.install(r.Plan.Upgraded(n.Number) > 0)
	}
	restart := func(n *Node, old bool) {
		if n.install(old) && n.Stop() {
			_ = n.Start() // Start reports an error that no fault explains
		}
	}
	return &Activity{
		DuringRestore: true,
		Finish:        r.requireHighestLevel,
		Attack: func(ctx context.Context) {
			var wg sync.WaitGroup
			if u.Back > 0 && u.Back <= r.Plan.Nodes {
				wg.Go(func() {
					if sleep.For(ctx, u.BackAt) {
						restart(r.Cluster.Node(u.Back), true)
					}
				})
			}
			r.Cluster.Each(func(n *Node) {
				sleep.For(ctx, r.Plan.Upgraded(n.Number))
				restart(n, false)
			})
			wg.Wait()
			<-ctx.Done()
			r.Cluster.Each(func(n *Node) { restart(n, false) })
		},
		Monitor: func(ctx context.Context) {
			o := NewOperator(r)
			defer o.Close()
			// A request is repeated even after it has succeeded, for groups that are created later.
			for ok := true; ok; ok = sleep.For(ctx, 300*time.Millisecond) {
				o.Insist(ctx, func(ctx context.Context, _ *Node, c kvpb.ClusterClient) bool {
					level := uint64(feature.MaxLevel)
					if r.Now() < u.RaiseAt {
						level = r.Plan.OldLevel()
					}
					if level > feature.LevelFirst {
						if resp, err := c.Upgrade(ctx, &kvpb.UpgradeRequest{Level: uint32(level)}); err == nil && resp.Done {
							r.Count("upgrades confirmed", 1)
							r.upgraded.Store(level == feature.MaxLevel)
						}
					}
					return true
				})
			}
		},
	}
}

// awaitHighestLevel sets Run.upgraded once each initial member has learned that the cluster has the
// highest feature level. A new cluster reaches it by itself, unless one of them never starts.
func (r *Run) awaitHighestLevel(ctx context.Context) {
	for _, n := range r.Cluster.Nodes[:r.Plan.Nodes] {
		for n.Status().GetLevel() != feature.MaxLevel {
			if !sleep.For(ctx, 100*time.Millisecond) {
				return
			}
		}
	}
	r.upgraded.Store(true)
}

// requireHighestLevel waits until a leader has the highest feature level. Without it, the nodes
// would reject the newest features, and their oracles would have nothing to check.
func (r *Run) requireHighestLevel(ctx context.Context) error {
	if !r.Plan.ReachesMaxLevel() {
		return nil
	}
	for {
		if n := r.Cluster.FirstLeader(); n != nil && n.Status().GetLevel() == feature.MaxLevel {
			r.Count("clusters at the highest feature level", 1)
			return nil
		}
		if !sleep.For(ctx, 100*time.Millisecond) {
			return errors.New("the cluster has not reached the highest feature level")
		}
	}
}
