package testsuite_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/run"
	"github.com/holdfastdb/holdfast/testsuite/workload/snapshots"
)

// Goal: without faults most attempts to take a snapshot succeed while clients write, and all can be
// read (REP-18, NODE-20, CORE-20). Method: one every 300 ms.
func TestFaultFreeSnapshotsSucceed(t *testing.T) {
	for _, partitions := range []int{0, 8} {
		p := basePlan()
		if partitions > 0 {
			p.Sharding = &plan.Sharding{
				Partitions: partitions, Replicas: 3, ReportEvery: 100 * time.Millisecond, DeadAfter: time.Minute, MaxMoves: 1,
				ExpectFor: 800 * time.Millisecond,
			}
		}
		p.Operations, p.HealAt = nil, 10*time.Second
		for i := range 2000 {
			p.Operations = append(p.Operations, plan.Operation{
				At: time.Duration(i) * 5 * time.Millisecond, Client: 1 + i%2, Kind: history.Put, Key: fmt.Sprint("k", i%20), Value: fmt.Sprint(i),
			})
		}
		const attempts = 20
		for i := range attempts {
			snapshots.Workload.Add(p, snapshots.Snapshot{At: 3*time.Second + time.Duration(i)*300*time.Millisecond, Page: 1})
		}
		require.NoError(t, p.Validate())
		v := run.Execute(p, run.Options{}).Verdict
		require.Equal(t, verdict.Pass, v.Outcome, "%v", v.Reasons)
		taken := v.Evidence.Count("snapshots of clients taken")
		require.Greater(t, taken, int64(attempts*3/4))
		require.Equal(t, taken*int64(max(1, partitions)), v.Evidence.Count("partitions read from snapshots"))
	}
}
