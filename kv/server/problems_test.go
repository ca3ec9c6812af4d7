package server

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// SRV-10: a hanging disk shows in the status, the log, the metrics and /readyz, and the node
// notices its recovery without another write.
func TestStalledNodeSaysSoUntilItRecovers(t *testing.T) {
	var disk sync.RWMutex
	hang := errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSyncData {
			disk.RLock()
			defer disk.RUnlock()
		}
		return nil
	})
	var log output.Buffer
	c := startCluster(t, 1, func(cfg *Config) {
		cfg.FS = storage.Files(errorfs.Wrap(vfs.NewMem(), hang))
		cfg.MetricsAddress = "127.0.0.1:0"
		cfg.ElectionTimeout = 100 * time.Millisecond
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	})
	s := c.servers[1]
	c.awaitReady(1)

	disk.Lock()
	resume := sync.OnceFunc(disk.Unlock)
	defer resume()
	c.patientClient().Go(client.Op{Kind: core.Put, Key: []byte("k"), NoSession: true}, 0, func(client.Result, error) {})
	eventually(t, func() bool {
		metrics := scrape(t, s)
		return metrics[`holdfast_node_problem{cause="disk",state="stalled"}`] == 1 && metrics[`holdfast_job_age_seconds{lane="wal"}`] > 2
	})
	eventually(t, func() bool {
		ready, body := probe(t, s, "/readyz")
		return !ready && strings.Contains(body, "stalled: a sync of the disk")
	})
	require.Contains(t, log.String(), `level=WARN msg="this node is stalled: a sync of the disk`)
	status, err := s.Status(t.Context())
	require.NoError(t, err)
	require.NotNil(t, health.DiskStalled.Find(status.Problems))

	resume()
	c.awaitReady(1)
	require.Contains(t, log.String(), "this node is no longer stalled")
}

// Goal: counters do not vanish from the metrics while the event loop does not respond.
func TestCountersOutlastTheEventLoop(t *testing.T) { inVirtualTime(t, testCountersOutlastTheEventLoop) }

func testCountersOutlastTheEventLoop(t *testing.T) {
	c := startCluster(t, 1, func(*Config) {})
	collector := &problemCollector{server: c.servers[1]}
	collect := func() int {
		metrics := make(chan prometheus.Metric, 100)
		collector.Collect(metrics)
		return len(metrics)
	}
	require.Eventually(t, func() bool { return collect() == len(health.Kinds)+3 }, hang, time.Millisecond)
	c.stop(1)
	require.Equal(t, 3, collect())
}
