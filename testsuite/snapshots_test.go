package testsuite_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/sim/workload/snapshots"
)

// Goal: without faults most attempts to take a snapshot succeed while clients write, and all can be
// read (REP-18, NODE-20, CORE-20). Method: one every 300 ms.
func TestFaultFreeSnapshotsSucceed(t *testing.T) {
	for _, partitions := range []int{0, 8} {
		p := steadyPuts(5 * time.Millisecond)
		if partitions > 0 {
			p.Sharding = shardingOf(partitions, false)
		}
		const attempts = 20
		for i := range attempts {
			snapshots.Workload.Add(p, snapshots.Snapshot{At: 3*time.Second + time.Duration(i)*300*time.Millisecond, Page: 1})
		}
		v := mustPass(t, p).Verdict
		taken := v.Evidence.Count("snapshots of clients taken")
		require.Greater(t, taken, int64(attempts*3/4))
		require.Equal(t, taken*int64(max(1, partitions)), v.Evidence.Count("partitions read from snapshots"))
	}
}
