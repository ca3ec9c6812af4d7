package engine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/history"
)

func TestOnlyAWriteToTheSameShardTakesOver(t *testing.T) {
	for _, kind := range []driver.Kind{driver.Insert, driver.Acquire} {
		var seen traffic
		now := time.Unix(1000, 0)
		acknowledge := func(node, shard int) {
			now = now.Add(time.Second / 2)
			e := &workload.Entry{Node: node, Op: driver.Op{Kind: kind}, Outcome: history.OK, Result: driver.Result{Applied: true, Shard: shard}}
			seen.observe(e, 1, now)
		}
		acknowledge(1, 0)
		acknowledge(2, 100)
		fault := now
		acknowledge(1, 0)
		acknowledge(2, 100)
		require.True(t, seen.TookOver(nil, fault))
		require.False(t, seen.TookOver([]uint64{1}, fault))
		acknowledge(3, 0)
		acknowledge(1, 0) // The old primary has not noticed.
		require.True(t, seen.TookOver([]uint64{1}, fault))
		require.Equal(t, map[int]uint64{0: 3, 100: 2}, seen.Primaries())
	}
}
