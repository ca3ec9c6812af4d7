package engine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/history"
)

func TestKeysThatMoveTogetherAreOneFailover(t *testing.T) {
	for _, kind := range []driver.Kind{driver.Insert, driver.Acquire} {
		seen := newTraffic()
		now := time.Unix(1000, 0)
		acknowledge := func(node int, key string) {
			now = now.Add(time.Second / 2)
			e := &workload.Entry{Node: node, Op: driver.Op{Kind: kind, Key: key}, Outcome: history.OK, Result: driver.Result{Applied: true}}
			seen.observe(e, 1, now)
		}
		failovers := func() int {
			_, count := seen.Primaries()
			return count
		}
		acknowledge(1, "a")
		acknowledge(1, "old")
		acknowledge(2, "b")
		outage := seen.watch([]uint64{1}, now, 0)
		acknowledge(1, "a")
		acknowledge(2, "b")
		unserved, over := outage.Unserved()
		require.Equal(t, []string{"a", "old"}, unserved)
		require.False(t, over)
		require.Zero(t, failovers())

		acknowledge(3, "a")
		acknowledge(1, "a") // The old primary has not noticed.
		acknowledge(3, "a")
		require.Equal(t, 1, failovers())
		now = now.Add(time.Minute)
		acknowledge(2, "old")
		_, over = outage.Unserved()
		require.True(t, over && outage.End())
		require.Equal(t, 1, failovers())
		acknowledge(3, "a")
		acknowledge(1, "a")
		require.Equal(t, 2, failovers())
	}
}
