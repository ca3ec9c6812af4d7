package service

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Metrics are the Prometheus metrics of a node's services. A nil *Metrics does nothing.
type Metrics struct {
	requests  []prometheus.Counter
	responses []prometheus.Counter
	latencies []prometheus.Observer
}

// NewMetrics registers the metrics of the client service.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	requests := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "holdfast_requests_total", Help: "Client requests received, by kind.",
	}, []string{"kind"})
	responses := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "holdfast_responses_total", Help: "Responses to client requests, by code.",
	}, []string{"code"})
	latencies := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "holdfast_request_seconds",
		Help:    "Time from a request's arrival to its response, by kind. On streams, one request per batch is measured.",
		Buckets: prometheus.ExponentialBuckets(50e-6, 2, 18),
	}, []string{"kind"})
	reg.MustRegister(requests, responses, latencies)
	return &Metrics{
		requests:  byNumber(kvpb.RequestKind_name, requests.WithLabelValues),
		responses: byNumber(kvpb.Code_name, responses.WithLabelValues),
		latencies: byNumber(kvpb.RequestKind_name, latencies.WithLabelValues),
	}
}

// Responses returns the counters of responses, by code.
func (m *Metrics) Responses() map[kvpb.Code]prometheus.Metric {
	all := map[kvpb.Code]prometheus.Metric{}
	for code := range kvpb.Code_name {
		all[kvpb.Code(code)] = m.responses[code]
	}
	return all
}

// Latencies returns the histograms for reads, writes and transactions, also of keyspaces. Other
// requests either wait on purpose or come from background jobs.
func (m *Metrics) Latencies() (all []prometheus.Metric) {
	for _, kind := range []kvpb.RequestKind{
		kvpb.RequestKind_READ, kvpb.RequestKind_WRITE, kvpb.RequestKind_TXN, kvpb.RequestKind_KEYSPACE_READ, kvpb.RequestKind_KEYSPACE_WRITE,
	} {
		all = append(all, m.latencies[kind].(prometheus.Histogram))
	}
	return all
}

// byNumber returns a metric for each number of an enum. Numbers without a name share the metric of
// 0, the unspecified value.
func byNumber[M any](names map[int32]string, labelled func(...string) M) []M {
	all := make([]M, slices.Max(slices.Collect(maps.Keys(names)))+1)
	for i := range all {
		all[i] = labelled(cmp.Or(names[int32(i)], names[0]))
	}
	return all
}

// Received counts a request.
func (m *Metrics) Received(kind kvpb.RequestKind) {
	if m != nil {
		m.requests[known(int(kind), len(m.requests))].Inc()
	}
}

// Responded counts a response.
func (m *Metrics) Responded(code kvpb.Code) {
	if m != nil {
		m.responses[known(int(code), len(m.responses))].Inc()
	}
}

// Latency records how long a request took.
func (m *Metrics) Latency(kind kvpb.RequestKind, d time.Duration) {
	if m != nil {
		m.latencies[known(int(kind), len(m.latencies))].Observe(d.Seconds())
	}
}

// Count counts a request together with its response.
func (m *Metrics) Count(kind kvpb.RequestKind, code kvpb.Code) {
	m.Received(kind)
	m.Responded(code)
}

// known maps numbers that a newer or broken client may send to 0, the unspecified value.
func known(i, n int) int {
	if i < 0 || i >= n {
		return 0
	}
	return i
}
