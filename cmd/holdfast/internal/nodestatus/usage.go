package nodestatus

import (
	"context"
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// WithUsage asks the nodes that have responded for their key counts and disk usage, and returns the
// reports with these measurements. The report of a node that does not provide them is unchanged.
func WithUsage(ctx context.Context, reports []Report) []Report {
	reports = slices.Clone(reports)
	var wg sync.WaitGroup
	for i := range reports {
		r := &reports[i]
		// Older versions measure nothing, and a secure one would log the request as denied.
		if uint64(r.Status.GetMaxLevel()) < feature.LevelBounds {
			continue
		}
		wg.Go(func() {
			s, err := query(ctx, r.Endpoint, func(ctx context.Context, c kvpb.ClusterClient) (*kvpb.NodeStatus, error) {
				return c.Status(ctx, &kvpb.StatusRequest{Usage: true})
			})
			if err == nil {
				r.Status = s
			}
		})
	}
	wg.Wait()
	return reports
}
