package testsuite_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/snapshots"
)

// Goal: without faults each backup is made, most are incremental, and the restored cluster
// continues from its state (BAK-1, BAK-3, CORE-21). Method: one every second, and a cluster
// that reads keys which only the backup has.
func TestFaultFreeClustersAreBackedUpAndRestored(t *testing.T) {
	p := steadyPuts(10 * time.Millisecond)
	const backups = 8
	for i := range backups {
		snapshots.Workload.Add(p, snapshots.Snapshot{At: time.Duration(i+1) * time.Second, Page: 7, Backup: true})
	}
	p.Restored = basePlan()
	res := mustPass(t, p)
	v := res.Verdict
	require.Greater(t, v.Evidence.Count("incremental backups"), int64(backups/4))
	require.EqualValues(t, 1, v.Evidence.Count("backups restored"))
	read := 0
	for _, op := range res.History.Operations {
		if op.Kind == history.Get && op.Result.Found && op.Key == "k13" {
			read++
		}
	}
	require.Positive(t, read)
}
