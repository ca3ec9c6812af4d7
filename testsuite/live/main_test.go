package live

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/checker/linear"
)

// buildDir holds the program, for all tests of this process.
var buildDir string

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		if buildDir != "" {
			_ = os.RemoveAll(buildDir)
		}
		os.Exit(code)
	}))
}

var built = sync.OnceValues(func() (string, error) {
	var err error
	if buildDir, err = os.MkdirTemp("", "holdfast-live-"); err != nil {
		return "", err
	}
	return Build(context.Background(), buildDir)
})

// program is the path of the holdfast program; it is built once. With -short the test is skipped,
// as all that need the program start processes.
func program(t *testing.T) string {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}
	binary, err := built()
	require.NoError(t, err)
	return binary
}

// testContext bounds a test that waits for something, by the time that `go test` has; running into
// it says nothing about the cluster but that it hangs.
func testContext(t *testing.T) context.Context {
	t.Helper()
	end, bounded := t.Deadline()
	if !bounded {
		return t.Context()
	}
	ctx, cancel := context.WithDeadline(t.Context(), end.Add(-20*time.Second)) // left for the logs
	t.Cleanup(cancel)
	return ctx
}

// requireLong skips a test that takes too long for each `go test`.
func requireLong(t *testing.T) {
	t.Helper()
	if os.Getenv("HOLDFAST_LONG") == "" {
		t.Skip("it takes long: run `make test-long`, or set HOLDFAST_LONG")
	}
}

// newCluster is a cluster of three nodes, none of which runs yet. Its files are kept if the test
// fails.
func newCluster(t *testing.T) *Cluster {
	t.Helper()
	c, err := NewCluster(ClusterConfig{Binary: program(t), Dir: t.TempDir(), Name: "live", Nodes: 3})
	require.NoError(t, err)
	closeAtEnd(t, c)
	return c
}

// closeAtEnd ends a cluster with its test, and shows the logs if that failed.
func closeAtEnd(t *testing.T, c *Cluster) {
	t.Helper()
	t.Cleanup(func() {
		require.NoError(t, c.Close())
		if t.Failed() {
			t.Log(c.Tails())
		}
	})
}

// startCluster is a cluster whose nodes run.
func startCluster(t *testing.T) *Cluster {
	t.Helper()
	c := newCluster(t)
	require.NoError(t, c.StartAll(testContext(t), c.Ids()...))
	return c
}

// residentBytes returns the resident memory of a running node, or 0 on systems other than Linux.
func residentBytes(t *testing.T, c *Cluster, id uint64) int64 {
	t.Helper()
	if runtime.GOOS != "linux" {
		return 0
	}
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", c.process(id).PID()))
	require.NoError(t, err)
	var size, resident int64
	_, err = fmt.Sscan(string(text), &size, &resident)
	require.NoError(t, err)
	return resident * int64(os.Getpagesize())
}

func newLoad(t *testing.T, c *Cluster, cfg LoadConfig) *Load {
	t.Helper()
	cfg.Endpoints = c.Addresses()
	l, err := NewLoad(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, l.Close()) })
	return l
}

// minFrames is how many frames the log of every node of a loaded cluster has at least.
const minFrames = 12

// loaded is a running cluster with acknowledged writes, whose load is stopped. Whatever its nodes
// show until the end of the test must be allowed.
func loaded(ctx context.Context, t *testing.T) (*Cluster, *Load) {
	t.Helper()
	c := startCluster(t)
	w := NewWatch(c)
	t.Cleanup(func() {
		w.Close()
		require.Empty(t, w.Case().Violations)
	})
	l := newLoad(t, c, LoadConfig{Seed: 3})
	l.Start()
	require.NoError(t, l.Work(ctx, 100))
	l.Stop()
	require.NoError(t, c.CaughtUp(ctx))
	// A node that starts late receives all that in few frames. So it gets some writes one by
	// one.
	for range minFrames {
		require.NoError(t, l.FirstWrite(ctx))
		require.NoError(t, c.CaughtUp(ctx))
	}
	return c, l
}

// requireNothingLost continues the load, and checks all that it saw since its start.
func requireNothingLost(ctx context.Context, t *testing.T, c *Cluster, l *Load) {
	t.Helper()
	l.Start()
	require.NoError(t, l.Work(ctx, 200))
	l.Stop()
	_, err := l.FinalReads(ctx)
	require.NoError(t, err)
	require.NoError(t, c.CaughtUp(ctx))
	require.Empty(t, c.crashed())
	require.Equal(t, c.Ids(), c.Up())
	res := linear.Check(l.History(), linear.Options{})
	require.Empty(t, res.Case().Violations)
	require.Empty(t, res.Undecided)
}
