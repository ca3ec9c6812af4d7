package released

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/testsuite/live"
)

// Goal: the number of replicas changes under load, and a released client notices only latency.
// Method: five processes go from 1 to 3 to 5 replicas and back, while the released client and
// today's record their histories. With five replicas two nodes are killed, and all nodes restart
// with the flag of the first start.
func TestUpgradedClusterChangesReplicasUnderAReleasedClient(t *testing.T) {
	old, binary := releasedPrograms(t)[newestRelease], today(t)
	if old == "" {
		t.Skipf("needs the program of %s", newestRelease)
	}
	t.Parallel()
	ctx := patience(t, 10*time.Minute)
	c, err := live.NewCluster(live.ClusterConfig{
		Binary: binary, Dir: t.TempDir(), Name: cluster, Nodes: 5, Partitions: 16, Flags: append([]string{"--replicas", "1"}, compactSoon...),
	})
	require.NoError(t, err)
	defer func() {
		require.NoError(t, c.Close())
		if t.Failed() {
			t.Log(c.Tails())
		}
	}()
	require.NoError(t, c.StartAll(ctx, c.Ids()...))
	require.NoError(t, c.AtRest(ctx, c.Ids()...))
	load, err := live.NewLoad(ctx, live.LoadConfig{Endpoints: c.Addresses(), Seed: 1, Prefix: "today/", Sessions: true, OpTimeout: time.Minute})
	require.NoError(t, err)
	defer func() { require.NoError(t, load.Close()) }()
	watch := live.NewWatch(c)
	defer watch.Close()
	load.Start()
	releasedHistory := runReleasedClient(ctx, t, old, c.Addresses())

	operate := func(args ...string) {
		exit, err := live.Exec(ctx, "", binary, append(append([]string{"cluster"}, args...), "--endpoints", strings.Join(c.Addresses(), ","))...)
		require.NoError(t, err)
		require.Zero(t, exit.Code, exit)
	}
	requireReplicas := func(n int) {
		p, err := c.PlacementAtRest(ctx, c.Ids()...)
		require.NoError(t, err)
		for _, g := range p.Groups {
			require.True(t, g.Metadata || len(g.Holds) == n, "%v", g)
		}
		require.NoError(t, load.Work(ctx, 3000))
	}
	change := func(n int, flags ...string) {
		began := time.Now()
		operate(append([]string{"replicas", strconv.Itoa(n), "--wait", "5m"}, flags...)...)
		t.Logf("%d replicas after %v", n, time.Since(began).Round(time.Millisecond))
		requireReplicas(n)
	}

	requireReplicas(1)
	operate("upgrade", "--wait", "5m") // A slow start may have left the cluster at the first feature level.
	change(3)
	change(5)
	for _, ids := range [][]uint64{{1, 2}, {3, 4}, {5}} {
		require.NoError(t, c.Kill9(ctx, ids...))
		require.NoError(t, load.Work(ctx, 1000))
		require.NoError(t, c.StartAll(ctx, ids...))
		requireReplicas(5)
	}
	change(3, "--force")
	change(1, "--force")

	load.Stop()
	_, err = load.FinalReads(ctx)
	require.NoError(t, err)
	for _, h := range []*history.History{load.History(), releasedHistory()} {
		requireLinearizable(t, h)
	}
	require.Empty(t, watch.Case().Violations)
}
