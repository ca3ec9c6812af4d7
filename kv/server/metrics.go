package server

import (
	"context"
	"net"
	"net/http"
	"net/http/pprof"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/server/httplimit"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// The connections to the metrics port are bounded by a fraction of those of clients, between
	// minMetricsConns and maxMetricsConns. At the limit, a new connection replaces the one that has
	// been idle longest.
	minMetricsConns, maxMetricsConns, metricsShare = 16, 256, 8
	// maxScrapes bounds the concurrent requests for metrics and profiles. Probes never wait for
	// them.
	maxScrapes = 8
	// metricsIdle is how long a connection may be idle. metricsRead and metricsWrite bound a
	// request and its response; pprof adds the duration of a profile.
	metricsIdle, metricsRead, metricsWrite = 2 * time.Minute, 20 * time.Second, time.Minute
	// maxMetricsHeader and maxMetricsBody bound a request.
	maxMetricsHeader, maxMetricsBody = 32 << 10, 1 << 20
)

// metricsServer is the HTTP listener for /metrics, /livez, /readyz and /debug/pprof.
type metricsServer struct {
	listener net.Listener
	http     *http.Server
}

func newMetricsServer(cfg *Config, registry *prometheus.Registry, probes *probes) (*metricsServer, error) {
	l, err := cfg.listen(cfg.MetricsAddress)
	if err != nil {
		return nil, err
	}
	if !cfg.Tuning.NoProcessMetrics {
		registry.MustRegister(
			collectors.NewGoCollector(),
			collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		)
	}
	mux := http.NewServeMux()
	server := &http.Server{
		Handler: http.MaxBytesHandler(mux, maxMetricsBody), MaxHeaderBytes: maxMetricsHeader,
		ReadTimeout: metricsRead, WriteTimeout: metricsWrite, IdleTimeout: metricsIdle,
	}
	limiter := httplimit.New(server, l, min(max(cfg.files().clients/metricsShare, minMetricsConns), maxMetricsConns), maxScrapes)
	mux.Handle("/metrics", limiter.Expensive(promhttp.HandlerFor(registry, promhttp.HandlerOpts{})))
	mux.HandleFunc("/livez", probes.live)
	mux.HandleFunc("/readyz", probes.ready)
	for name, handler := range map[string]http.HandlerFunc{
		"": pprof.Index, "cmdline": pprof.Cmdline, "profile": pprof.Profile, "symbol": pprof.Symbol, "trace": pprof.Trace,
	} {
		handler = onlyForHosts(ownHosts(cfg), limiter.Expensive(handler).ServeHTTP)
		if cfg.TLSDir != "" {
			handler = onlyLoopback(handler)
		}
		mux.HandleFunc("/debug/pprof/"+name, handler)
	}
	return &metricsServer{listener: limiter, http: server}, nil
}

// ownHosts returns the names and addresses by which this node is known, in lower case.
func ownHosts(cfg *Config) []string {
	machine, _ := os.Hostname() // without it the other names remain
	hosts := []string{"localhost", hostOf(machine), hostOf(cfg.MetricsAddress), hostOf(cfg.Members[cfg.Node])}
	return slices.DeleteFunc(hosts, func(host string) bool { return host == "" })
}

// hostOf returns the host of an address with or without a port, in lower case.
func hostOf(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		address = host
	}
	return strings.ToLower(strings.Trim(address, "[]"))
}

// onlyForHosts rejects requests whose Host header has a foreign name. Otherwise a web page could
// read profiles by letting its own name resolve to the node (DNS rebinding). That is impossible
// with an IP address, so clients on other machines may use any, as they must behind NAT.
func onlyForHosts(hosts []string, handler http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		host := hostOf(r.Host)
		ip := net.ParseIP(host)
		if !slices.Contains(hosts, host) && !ip.IsLoopback() && (ip == nil || isLoopback(r)) {
			http.Error(w, "profiles are not served for this host name: use localhost, the node's IP address or its advertised name", http.StatusForbidden)
			return
		}
		handler(w, r)
	}
}

func isLoopback(r *http.Request) bool {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && from.Addr().Unmap().IsLoopback()
}

// onlyLoopback rejects clients on other machines. Profiles of a secure node show keys, values and
// its private key.
func onlyLoopback(handler http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !isLoopback(r) {
			http.Error(w, "profiles of a node with certificates can only be read on its own machine", http.StatusForbidden)
			return
		}
		handler(w, r)
	}
}

// serve runs until close. A failure of this listener does not affect the node.
func (m *metricsServer) serve() { _ = m.http.Serve(m.listener) }

func (m *metricsServer) close() {
	_ = m.http.Close()     // pending responses are abandoned
	_ = m.listener.Close() // in case serve was not called
}

// clientMemory returns the gauge of the memory that the clients of one protocol occupy.
func clientMemory(protocol string, bytes func() int64) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "holdfast_client_memory_bytes", ConstLabels: prometheus.Labels{"protocol": protocol},
		Help: "Memory held for requests in flight and for responses that clients have not read, by protocol.",
	}, func() float64 { return float64(bytes()) })
}

// timedHost measures how long the jobs of each lane take. The jobs of the lane wal are the commits
// of the log.
type timedHost struct {
	*osio.Loop
	lanes [env.NumLanes]laneTimer
}

// laneTimer measures the jobs of one lane.
type laneTimer struct {
	seconds prometheus.Observer
	// running is the job in progress, or nil.
	running atomic.Pointer[timedJob]
}

// age returns the seconds for which the oldest job on the lanes of a kind has run. A job that hangs
// never shows in the histogram.
func (h *timedHost) age(kind env.Lane) (seconds float64) {
	for i := range h.lanes {
		if j := h.lanes[i].running.Load(); j != nil && env.Lane(i).Kind() == kind {
			seconds = max(seconds, time.Since(j.began).Seconds())
		}
	}
	return seconds
}

func newTimedHost(loop *osio.Loop, reg prometheus.Registerer) *timedHost {
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "holdfast_job_seconds",
		Help:    "Time that work off the event loop took, by lane. The lane wal commits the log, including its sync.",
		Buckets: prometheus.ExponentialBuckets(20e-6, 2, 18),
	}, []string{"lane"})
	reg.MustRegister(seconds)
	h := &timedHost{Loop: loop}
	for i := range h.lanes {
		lane := env.Lane(i)
		h.lanes[i].seconds = seconds.WithLabelValues(lane.String())
		if lane != lane.Kind() {
			continue // All apply lanes share one gauge.
		}
		reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "holdfast_job_age_seconds", ConstLabels: prometheus.Labels{"lane": lane.String()},
			Help: "Time for which the current job of a lane has been running, or 0 if the lane is idle.",
		}, func() float64 { return h.age(lane) }))
	}
	return h
}

// Submit implements env.Executor.
func (h *timedHost) Submit(lane env.Lane, job env.Job) {
	h.Loop.Submit(lane, &timedJob{Job: job, lane: &h.lanes[lane]})
}

// startSampling starts to take samples of the metrics of clients' requests and log commits.
func (s *Server) startSampling(m *service.Metrics) {
	s.recent = newSamples(sampleSources{
		responses: m.Responses(), latencies: m.Latencies(), commits: s.host.lanes[env.LaneWAL].seconds.(prometheus.Histogram),
	})
	ctx, cancel := context.WithCancel(context.Background())
	s.endRecent = cancel
	s.running.Go(func() { s.recent.run(ctx) })
	s.startUsage(ctx)
}

type timedJob struct {
	env.Job
	lane  *laneTimer
	began time.Time
}

// Run implements env.Job.
func (j *timedJob) Run() {
	j.began = time.Now()
	j.lane.running.Store(j)
	j.Job.Run()
	j.lane.running.Store(nil)
	j.lane.seconds.Observe(time.Since(j.began).Seconds())
}

var (
	heldDesc       = prometheus.NewDesc("holdfast_groups_held", "Partitions of which this node has a replica, including the metadata group.", nil, nil)
	leaderlessDesc = prometheus.NewDesc("holdfast_groups_leaderless", "Partitions with a replica on this node for which it knows no leader.", nil, nil)
	levelDesc      = prometheus.NewDesc("holdfast_feature_level", "Feature level of the cluster, 0 if unknown.", nil, nil)
	maxLevelDesc   = prometheus.NewDesc("holdfast_feature_level_supported", "Highest feature level that this node supports.", nil, nil)

	ledDesc       = prometheus.NewDesc("holdfast_groups_led", "Partitions that this node leads, including the metadata group.", nil, nil)
	stuckDesc     = prometheus.NewDesc("holdfast_groups_stuck", "Partitions led by this node in which no write has completed for several seconds, although some are pending.", nil, nil)
	restoringDesc = prometheus.NewDesc("holdfast_groups_restoring", "Partitions led by this node that reject clients because a restore has not finished.", nil, nil)
	// A follower here is one node, with its replicas of all groups led by this node.
	unreachableDesc = prometheus.NewDesc("holdfast_follower_unreachable_replicas",
		"Replicas on the follower that this node, their leader, has not heard from for a second.", []string{"follower"}, nil)
	lagDesc = prometheus.NewDesc("holdfast_follower_lag_entries",
		"Committed log entries that the follower lacks: the maximum over the partitions that this node leads.", []string{"follower"}, nil)
)

const (
	// scrapeTimeout bounds the wait for the loop.
	scrapeTimeout = time.Second
	// reachableWithinMs is the time in milliseconds within which a reachable follower has been
	// heard from.
	reachableWithinMs = 1000
)

// followerCollector reports what this node knows about its partitions and their followers.
type followerCollector struct {
	status func(context.Context) (*kvpb.NodeStatus, error)
}

// Describe implements prometheus.Collector.
func (c *followerCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{ledDesc, heldDesc, leaderlessDesc, levelDesc, maxLevelDesc, unreachableDesc, lagDesc, restoringDesc, stuckDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector. It reports nothing if the node does not respond in time.
func (c *followerCollector) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	s, err := c.status(ctx)
	if err != nil {
		return
	}
	var led, leaderless, restoring, stuck int
	unreachable, lag := map[uint64]int{}, map[uint64]uint64{}
	for _, g := range s.Groups {
		if g.LeaderNode == 0 {
			leaderless++
		}
		if g.Role != "leader" {
			continue
		}
		led++
		if g.Restoring {
			restoring++
		}
		if g.Stuck {
			stuck++
		}
		for _, p := range g.Peers {
			if p.SinceHeardMs >= reachableWithinMs {
				unreachable[p.Node]++
			}
			lag[p.Node] = max(lag[p.Node], g.Commit-min(g.Commit, p.Match))
		}
	}
	for d, value := range map[*prometheus.Desc]int{
		ledDesc: led, heldDesc: len(s.Groups), leaderlessDesc: leaderless, levelDesc: int(s.Level), maxLevelDesc: int(s.MaxLevel),
		restoringDesc: restoring, stuckDesc: stuck,
	} {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value))
	}
	for id, entries := range lag {
		follower := strconv.FormatUint(id, 10)
		ch <- prometheus.MustNewConstMetric(unreachableDesc, prometheus.GaugeValue, float64(unreachable[id]), follower)
		ch <- prometheus.MustNewConstMetric(lagDesc, prometheus.GaugeValue, float64(entries), follower)
	}
}
