package dev

import (
	"context"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/redis"
	"github.com/holdfastdb/holdfast/kv/server/usage"
)

// keyCounter returns the function that counts the keys for INFO. The Redis port belongs to no node,
// so it asks all nodes, including those that have joined since.
func (c *Cluster) keyCounter() func(context.Context) (redis.KeyCount, error) {
	endpoints, partitions := c.Endpoints(), max(c.mark.Partitions, 1)
	return func(ctx context.Context) (redis.KeyCount, error) {
		var statuses []*kvpb.NodeStatus
		for _, r := range nodestatus.WithUsage(ctx, nodestatus.QueryAll(ctx, endpoints)) {
			statuses = append(statuses, r.Status)
		}
		totals := usage.Sum(statuses, partitions)
		return redis.KeyCount{Keys: totals.Keys, Expiring: totals.Expiring}, totals.Err()
	}
}
