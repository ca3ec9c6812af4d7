package nodestatus

import (
	"context"
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// WithUsage asks the nodes that have responded for their key counts, keyspaces and disk usage, and
// returns the reports with these measurements. The report of a node that does not provide them is
// unchanged.
func WithUsage(ctx context.Context, reports []Report) []Report { return measure(ctx, reports, true) }

// WithKeyspaces is like WithUsage, but asks only for the keyspaces, which costs the nodes little.
func WithKeyspaces(ctx context.Context, reports []Report) []Report {
	return measure(ctx, reports, false)
}

// ReportsKeyspaces says whether a node's version reports its keyspaces and their ports.
func ReportsKeyspaces(s *kvpb.NodeStatus) bool { return s.GetMaxLevel() >= feature.LevelQuotas }

func measure(ctx context.Context, reports []Report, usage bool) []Report {
	reports = slices.Clone(reports)
	var wg sync.WaitGroup
	for i := range reports {
		r := &reports[i]
		// Older versions measure nothing, and a secure one would log the request as denied.
		req := &kvpb.StatusRequest{Usage: usage && r.Status.GetMaxLevel() >= feature.LevelBounds, Keyspaces: ReportsKeyspaces(r.Status)}
		if !req.Usage && !req.Keyspaces {
			continue
		}
		wg.Go(func() {
			s, err := query(ctx, r.Endpoint, func(ctx context.Context, c kvpb.ClusterClient) (*kvpb.NodeStatus, error) {
				return c.Status(ctx, req)
			})
			if err == nil {
				r.Status = s
			}
		})
	}
	wg.Wait()
	return reports
}
