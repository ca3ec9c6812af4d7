package live

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

// Goal: nodes that are stopped gracefully lose nothing, and the others continue. Method: stop the
// leader under load, then all nodes.
func TestStoppedNodesLoseNothing(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	c, l := loaded(ctx, t)
	leader, term, err := c.Leader(ctx, 0)
	require.NoError(t, err)
	l.Start()
	require.NoError(t, c.Stop(ctx, leader))
	require.NoError(t, l.Work(ctx, 100))
	_, _, err = c.Leader(ctx, term)
	require.NoError(t, err)
	l.Stop()
	require.NoError(t, c.Stop(ctx, c.Up()...))
	require.NoError(t, c.StartAll(ctx, c.Ids()...))
	requireNothingLost(ctx, t, c, l)
}

// Goal: the loss of acknowledged writes is found (PROC-4). Method: all nodes are killed and
// restarted with empty disks, as new nodes; the history must have no order.
func TestLossOfAllDisksIsFound(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	ctx := testContext(t)
	c := startCluster(t)
	l := newLoad(t, c, LoadConfig{Seed: 2})
	l.Start()
	require.NoError(t, l.Work(ctx, 200))
	l.Stop()
	require.NoError(t, c.Kill9(ctx, c.Ids()...))
	for _, id := range c.Ids() {
		require.NoError(t, os.RemoveAll(c.Data(id)))
	}
	require.NoError(t, c.StartAll(ctx, c.Ids()...))
	require.NoError(t, l.Connect(ctx)) // the old clients refuse the new cluster
	l.Start()
	require.NoError(t, l.Work(ctx, 500))
	l.Stop()
	_, err := l.FinalReads(ctx)
	require.NoError(t, err)
	found := linear.Check(l.History(), linear.Options{}).Case().Violations
	require.True(t, slices.ContainsFunc(found, func(v verdict.Violation) bool {
		return v.Fingerprint == "linearizability/no-order-for-get"
	}), "%v", found)
}

// Goal: `bench --record` writes a complete history through a fail-over, and `check history` passes
// it. Method: bench on three processes; the leader is killed, and restarted once another leads.
func TestBenchRecordsALinearizableHistoryThroughAFailOver(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	c := startCluster(t)
	ctx := testContext(t)
	leader, term, err := c.Leader(ctx, 0)
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "h.jsonl")
	var talk output.Buffer
	cmd := newCommand(c.cfg.Binary,
		"bench", "--endpoints", strings.Join(c.Addresses(), ","), "--ops", "all", "--keys", "20", "--clients", "8",
		"--rate", "800", "--duration", "1h", "--timeout", "20s", "--record", file, "-o", "json")
	cmd.Stdout, cmd.Stderr = &talk, &talk
	bench, err := process.Spawn(cmd)
	require.NoError(t, err)
	defer func() { require.NoError(t, bench.Kill()) }()
	// works waits until bench has reported two more seconds.
	works := func() {
		before := strings.Count(talk.String(), "ops/s")
		require.NoError(t, await(ctx, "bench to work", func() (bool, error) {
			return strings.Count(talk.String(), "ops/s") > before+1 || bench.Ended(), nil
		}))
		require.False(t, bench.Ended(), talk.String())
	}
	works()
	require.NoError(t, c.Kill9(ctx, leader))
	_, _, err = c.Leader(ctx, term)
	require.NoError(t, err)
	require.NoError(t, c.Start(ctx, leader))
	works()
	require.NoError(t, process.Stop(ctx, bench))
	require.NoError(t, c.CaughtUp(ctx))

	check, err := Exec(ctx, "", c.cfg.Binary, "check", "history", file)
	require.NoError(t, err)
	require.Zero(t, check.Code, check)
	require.Contains(t, check.Stdout, "pass")
	f, err := os.Open(file)
	require.NoError(t, err)
	defer f.Close()
	h, err := history.Read(f)
	require.NoError(t, err)
	require.Greater(t, len(answeredBy(h)), 1, "the history must have answers of the old and the new leader")
}

// answeredBy are the nodes that answered.
func answeredBy(h *history.History) map[uint64]bool {
	nodes := make(map[uint64]bool)
	for i := range h.Operations {
		if n := h.Operations[i].Result.Node; n != 0 {
			nodes[n] = true
		}
	}
	return nodes
}
