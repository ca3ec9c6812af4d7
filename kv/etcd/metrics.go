package etcd

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// metrics are the counters of one keyspace. They have etcd's names, so that its alert rules work.
type metrics struct {
	handled      *prometheus.CounterVec
	seconds      *prometheus.HistogramVec
	failedWrites prometheus.Counter
}

func (m *metrics) init() {
	m.handled = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "grpc_server_handled_total", Help: "Calls that have ended, over gRPC or as JSON.",
	}, []string{"grpc_type", "grpc_service", "grpc_method", "grpc_code"})
	m.seconds = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "grpc_server_handling_seconds", Help: "Duration of the calls that have ended.",
	}, []string{"grpc_type", "grpc_service", "grpc_method"})
	m.failedWrites = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "etcd_server_proposals_failed_total", Help: "Writes that have found no leader, or have timed out.",
	})
}

func newRequestCounter() *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "holdfast_keyspace_requests_total", Help: "Calls of etcd's API that have ended, by keyspace, method and gRPC code.",
	}, []string{"keyspace", "method", "code"})
}

// Collector returns the metrics that belong with those of the node.
func (s *Server) Collector() prometheus.Collector { return s.requests }

// count records the end of a call.
func (sp *space) count(ctx context.Context, m *method, err error, took time.Duration) {
	code := status.Code(err)
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		code = codes.Canceled // A client that leaves must not raise an alert.
	}
	kind := "unary"
	if m.manyRequests {
		kind = "bidi_stream"
	} else if m.stream != nil {
		kind = "server_stream"
	}
	service, name, _ := strings.Cut(m.name, "/")
	sp.metrics.handled.WithLabelValues(kind, service, name, code.String()).Inc()
	sp.metrics.seconds.WithLabelValues(kind, service, name).Observe(took.Seconds())
	sp.requests.WithLabelValues(sp.listeners[0].Name, name, code.String()).Inc()
}

// serveMetrics serves /metrics, to the clients that may call Status.
func (sp *space) serveMetrics(w http.ResponseWriter, r *http.Request) {
	ctx := contextOf(r)
	var st *etcdpb.StatusResponse
	c, err := sp.begin(ctx, &method{early: true})
	if err == nil {
		st, err = c.status(ctx, nil)
	}
	if err != nil {
		http.Error(w, status.Convert(err).Message(), httpStatusOf(err))
		return
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(sp.metrics.handled, sp.metrics.seconds, sp.metrics.failedWrites)
	registry.MustRegister(prometheus.CollectorFunc(func(ch chan<- prometheus.Metric) { sp.collect(st, ch) }))
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{DisableCompression: true}).ServeHTTP(w, r)
}

// collect reports the state of the keyspace, and the speed of the node's disk.
func (sp *space) collect(st *etcdpb.StatusResponse, ch chan<- prometheus.Metric) {
	describe := func(name, help string) *prometheus.Desc { return prometheus.NewDesc(name, help, nil, nil) }
	gauge := func(name, help string, value int64) {
		ch <- prometheus.MustNewConstMetric(describe(name, help), prometheus.GaugeValue, float64(value))
	}
	oneIf := map[bool]int64{true: 1}
	gauge("etcd_server_has_leader", "1 if this node reaches the leader of the keyspace.", oneIf[st.Leader != 0])
	gauge("etcd_server_is_leader", "1 if this node leads the keyspace.", oneIf[st.Leader == sp.cfg.Node])
	gauge("etcd_mvcc_db_total_size_in_bytes", "Size of the keys, the values and the history.", st.DbSize)
	gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "The same as the total size, since nothing has to be defragmented.", st.DbSizeInUse)
	if st.DbSizeQuota > 0 { // Alert rules divide by it.
		gauge("etcd_server_quota_backend_bytes", "Quota of the keyspace.", st.DbSizeQuota)
	}
	changes := describe("etcd_server_leader_changes_seen_total", "Changes of the keyspace's leader that this node has noticed.")
	ch <- prometheus.MustNewConstMetric(changes, prometheus.CounterValue, float64(sp.known.leaderChanges.Load()))
	if sp.cfg.LogSyncs != nil {
		ch <- renamed{sp.cfg.LogSyncs, describe("etcd_disk_wal_fsync_duration_seconds", "Time to write and sync the node's log.")}
	}
	if sp.cfg.Applies != nil {
		ch <- renamed{sp.cfg.Applies, describe("etcd_disk_backend_commit_duration_seconds", "Time to apply a batch to the node's storage engine.")}
	}
}

// renamed is a metric under another name, and without its labels.
type renamed struct {
	metric prometheus.Metric
	desc   *prometheus.Desc
}

// Desc implements prometheus.Metric.
func (r renamed) Desc() *prometheus.Desc { return r.desc }

// Write implements prometheus.Metric.
func (r renamed) Write(out *dto.Metric) error {
	err := r.metric.Write(out)
	out.Label = nil
	return err
}
