package server

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// USAGE-5: the gauges of all nodes add up to the contents of each keyspace, and the key count for
// Redis clients leaves keyspaces out.
func TestOneNodeReportsEachKeyspace(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c, _ := storeCluster(t, 3, func(cfg *Config) {
			withKeyspaces(cfg)
			cfg.MetricsAddress = "127.0.0.1:0"
		})
		a := c.etcdClient(1, "a", nil)
		etcdPut(t, a, putRequest("k1", "replaced"))
		for i, key := range []string{"k1", "k2"} {
			etcdPut(t, a, putRequest(key, "value"))
			sum := map[string]float64{}
			eventually(t, func() bool {
				clear(sum)
				for _, s := range c.servers {
					for name, value := range scrape(t, s) {
						sum[name] += value
					}
				}
				return sum[`holdfast_keyspace_keys{keyspace="a"}`] == float64(i+1)
			})
			require.EqualValues(t, 7*(i+1), sum[`holdfast_keyspace_size_bytes{keyspace="a"}`])
			require.Positive(t, sum[`holdfast_keyspace_history_bytes{keyspace="a"}`])
			require.Zero(t, sum[`holdfast_keyspace_keys{keyspace="b"}`])
		}
		totals := must(c.servers[1].KeyTotals(t.Context()))
		require.NoError(t, totals.Err())
		require.Zero(t, totals.Keys)
	})
}

// The console's latency includes the requests to keyspaces, but not the long polls of watches.
func TestSampledLatenciesIncludeKeyspaces(t *testing.T) {
	for kind, want := range map[kvpb.RequestKind]uint64{
		kvpb.RequestKind_KEYSPACE_READ: 1, kvpb.RequestKind_KEYSPACE_WRITE: 1, kvpb.RequestKind_KEYSPACE_WAIT: 0,
	} {
		metrics := service.NewMetrics(prometheus.NewRegistry())
		metrics.Latency(kind, 1)
		var samples uint64
		for _, histogram := range metrics.Latencies() {
			var m dto.Metric
			require.NoError(t, histogram.Write(&m))
			samples += m.Histogram.GetSampleCount()
		}
		require.Equal(t, want, samples, kind)
	}
}
