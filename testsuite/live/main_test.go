package live

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/internal/testos"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		RemoveSharedProgram()
		os.Exit(code)
	}))
}

// program is the path of the holdfast program; it is built once.
func program(t *testing.T) string {
	t.Helper()
	testos.RequireServers(t)
	binary, err := SharedProgram()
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

// newCluster is a cluster of the holdfast program, none of whose nodes runs yet. It ends with the
// test, and shows its logs if that failed.
func newCluster(t *testing.T, cfg ClusterConfig) *Cluster {
	t.Helper()
	cfg.Binary, cfg.Dir, cfg.Name = program(t), t.TempDir(), cmp.Or(cfg.Name, "live")
	c, err := NewCluster(cfg)
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, c.Close())
		if t.Failed() {
			t.Log(c.Tails())
		}
	})
	return c
}

// createCerts runs `holdfast certs create` for a cluster of newCluster, and returns the directory
// that has a subdirectory for each certificate.
func createCerts(t *testing.T, flags ...string) string {
	t.Helper()
	create := exec.CommandContext(t.Context(), program(t), append([]string{"certs", "create", "--cluster", "live"}, flags...)...)
	create.Dir = t.TempDir()
	out, err := create.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return filepath.Join(create.Dir, "certs")
}

// startCluster is a cluster of three nodes that run.
func startCluster(t *testing.T) *Cluster {
	t.Helper()
	c := newCluster(t, ClusterConfig{Nodes: 3})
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
	if cfg.Endpoints == nil {
		cfg.Endpoints = c.Addresses()
	}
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
