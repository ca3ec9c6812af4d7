package live

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

// Goal: when real nodes join, leave and die under load, the partitions follow, and clients notice
// only latency: every operation succeeds, each key stays in its partition, and the history is
// linearizable. Method: three nodes with 16 partitions; two join; one is removed; one is killed,
// restarted only when its replicas are elsewhere, and returns.
func TestPartitionsFollowTheNodesUnderLoad(t *testing.T) {
	t.Parallel()
	testsize.Require(t, testsize.Long)
	c := newCluster(t, ClusterConfig{Name: "sharded", Nodes: 5, InitialMembers: 3, Partitions: 16, Flags: []string{"--dead-after", "6s"}})
	ctx := testContext(t)
	require.NoError(t, c.StartAll(ctx, 1, 2, 3))
	require.NoError(t, c.AtRest(ctx, 1, 2, 3))

	l := newLoad(t, c, LoadConfig{Seed: 7, Sessions: true, Keys: 60, OpTimeout: 10 * time.Minute})
	l.Start()
	phase := func(what string, change func() error) {
		t.Log(what)
		require.NoError(t, change(), what)
		require.NoError(t, l.Work(ctx, 300))
	}
	phase("before", func() error { return l.Work(ctx, 3000) })
	for _, id := range []uint64{4, 5} {
		phase(fmt.Sprintf("node %d joins", id), func() error {
			if err := c.Enlist(ctx, id); err != nil {
				return err
			}
			return c.AtRest(ctx, []uint64{1, 2, 3, 4, 5}[:id]...)
		})
	}
	phase("node 2 is drained and removed", func() error {
		if err := errors.Join(c.Remove(ctx, 2), c.Stop(ctx, 2)); err != nil {
			return err
		}
		return c.AtRest(ctx, 1, 3, 4, 5)
	})
	phase("node 3 is killed and replaced", func() error {
		if err := c.Kill9(ctx, 3); err != nil {
			return err
		}
		return c.AtRest(ctx, 1, 4, 5)
	})
	phase("before the return", func() error { return l.Work(ctx, 3000) })
	phase("node 3 comes back", func() error {
		if err := c.Start(ctx, 3); err != nil {
			return err
		}
		return c.AtRest(ctx, 1, 3, 4, 5)
	})
	l.Stop()
	keys, err := l.FinalReads(ctx)
	require.NoError(t, err)
	require.GreaterOrEqual(t, keys, 60)

	h := l.History()
	requireAllWell(t, h)
}

// requireAllWell checks that all operations ended well, each key in one partition, and that the
// history is linearizable.
func requireAllWell(t *testing.T, h *history.History) {
	t.Helper()
	res := linear.Check(h, linear.Options{})
	require.Empty(t, res.Case().Violations)
	require.Empty(t, res.Undecided)
	partition := map[string]uint64{}
	for i := range h.Operations {
		op := &h.Operations[i]
		require.Equal(t, history.OK, op.Outcome, "operation %d: %s", i, op.Error)
		if p, seen := partition[op.Key]; seen {
			require.Equal(t, p, op.Result.Partition, "key %s moved", op.Key)
		}
		partition[op.Key] = op.Result.Partition
	}
}

// Goal: many empty partitions reach new nodes. The time is only logged, for the manual;
// TestMovesDoNotWaitForReports in package sim checks it in virtual time.
func TestEmptyPartitionsReachNewNodes(t *testing.T) {
	t.Parallel()
	testsize.Require(t, testsize.Full)
	c := newCluster(t, ClusterConfig{Name: "growing", Nodes: 3, InitialMembers: 1, Partitions: 128})
	ctx := testContext(t)
	require.NoError(t, c.StartAll(ctx, 1))
	require.NoError(t, c.AtRest(ctx, 1))
	began := time.Now()
	require.NoError(t, c.Enlist(ctx, 2))
	require.NoError(t, c.Enlist(ctx, 3))
	require.NoError(t, c.AtRest(ctx, 1, 2, 3))
	t.Logf("128 partitions have three replicas after %v", time.Since(began).Round(100*time.Millisecond))
}
