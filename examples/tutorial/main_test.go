package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/live"
)

// Goal: the tutorial shows the program that is tested. Method: the page's Go blocks, joined in
// order, must equal main.go.
func TestThePageShowsTheWholeProgram(t *testing.T) {
	page, err := os.ReadFile("../../docs/start/tutorial.md")
	require.NoError(t, err)
	source, err := os.ReadFile("main.go")
	require.NoError(t, err)
	var blocks []string
	for _, m := range regexp.MustCompile("(?s)```go\n(.*?)```").FindAllSubmatch(page, -1) {
		blocks = append(blocks, string(m[1]))
	}
	require.Equal(t, string(source), strings.Join(blocks, "\n"))
}

// Goal: when the leader dies, the program keeps its lock, sells each ticket exactly once, and its
// watch reports each change. Method: run it against three server processes, and send SIGKILL to the
// node that leads the most partitions after the fifth sale.
func TestTheProgramSurvivesAKilledLeader(t *testing.T) {
	// Only the deadline of the test bounds the operations, and the lock outlasts any stall.
	ctx, cancel := context.WithDeadline(t.Context(), deadline(t))
	defer cancel()
	cluster := startCluster(ctx, t)
	*endpoints, *pause, *lockTTL = strings.Join(cluster.Addresses(), ","), 0, time.Hour

	out := &output{ctx: ctx, seller: make(chan string), watch: make(chan string, 100)}
	done := make(chan error, 1)
	go func() { done <- run(ctx, out) }()
	next := func(lines chan string) string {
		select {
		case line := <-lines:
			return line
		case err := <-done:
			require.FailNow(t, "the program ended early", "error: %v", err)
			return ""
		}
	}

	// The seller blocks until its line is read, so the watch begins with the full stock.
	require.Equal(t, "watch:  20 left\n", next(out.watch))
	require.Equal(t, "seller: got the lock\n", next(out.seller))
	for ticket := 20; ticket > 0; ticket-- {
		var victims []uint64
		if ticket == 16 {
			victims = append(victims, leader(ctx, cluster))
		}
		require.Equal(t, fmt.Sprintf("seller: sold ticket %d\n", ticket), next(out.seller))
		// Reading the line released the seller, so the kill races with its next transaction.
		require.NoError(t, cluster.Kill9(ctx, victims...))
	}
	require.NoError(t, <-done)
	require.Len(t, cluster.Up(), 2)
	require.Len(t, out.watch, 20)
	for left := 19; left >= 0; left-- {
		require.Equal(t, fmt.Sprintf("watch:  %d left\n", left), <-out.watch)
	}

	c, err := client.Dial(ctx, client.Config{Endpoints: cluster.Addresses()})
	require.NoError(t, err)
	defer c.Close()
	revenue, err := c.Get(ctx, []byte("revenue"))
	require.NoError(t, err)
	require.Equal(t, "100", string(revenue.Value))
	_, token, err := c.Holder(ctx, "seller")
	require.NoError(t, err)
	require.Zero(t, token, "the lock was not released")
}

// output passes the lines of the seller and of the watch to separate channels.
type output struct {
	ctx           context.Context
	seller, watch chan string
}

func (o *output) Write(p []byte) (int, error) {
	lines := o.seller
	if strings.HasPrefix(string(p), "watch:") {
		lines = o.watch
	}
	select {
	case lines <- string(p):
		return len(p), nil
	case <-o.ctx.Done():
		return 0, o.ctx.Err()
	}
}

// deadline leaves a test that hangs enough time to print the logs of the nodes.
func deadline(t *testing.T) time.Time {
	if end, ok := t.Deadline(); ok {
		return end.Add(-20 * time.Second)
	}
	return time.Now().Add(24 * time.Hour)
}

// startCluster starts three server processes, and waits until each has all partitions.
func startCluster(ctx context.Context, t *testing.T) *live.Cluster {
	t.Helper()
	testos.RequireServers(t)
	binary, err := live.Build(ctx, t.TempDir())
	require.NoError(t, err)
	cluster, err := live.NewCluster(live.ClusterConfig{Binary: binary, Dir: t.TempDir(), Name: "tutorial", Nodes: 3, Partitions: 16})
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, cluster.Close())
		if t.Failed() {
			t.Log(cluster.Tails())
		}
	})
	require.NoError(t, cluster.StartAll(ctx, 1, 2, 3))
	require.NoError(t, cluster.AtRest(ctx, 1, 2, 3))
	return cluster
}

// leader returns the node that leads the most groups.
func leader(ctx context.Context, cluster *live.Cluster) uint64 {
	leads := map[uint64]int{}
	for len(leads) == 0 && ctx.Err() == nil {
		for _, id := range cluster.Up() {
			status, _ := cluster.Status(ctx, id) // a node that does not respond leads nothing
			for _, g := range status.GetGroups() {
				if g.LeaderNode == id {
					leads[id]++
				}
			}
		}
	}
	return slices.MaxFunc(cluster.Up(), func(a, b uint64) int { return leads[a] - leads[b] })
}
