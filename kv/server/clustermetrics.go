package server

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/storage"
)

var (
	partitionsDesc = prometheus.NewDesc("holdfast_partitions",
		"Partitions of the cluster by phase, including the metadata group. An unavailable partition has no leader, or one that cannot commit. Reported only by the node that drives the placement.", []string{"phase"}, nil)
	nodesDesc = prometheus.NewDesc("holdfast_nodes",
		"Nodes of the cluster by state. A silent node has not been heard from for a few seconds. Reported only by the node that drives the placement.", []string{"state"}, nil)
	copiesDesc = prometheus.NewDesc("holdfast_rebalance_replicas_left",
		"Replicas that must still be copied to another node. Reported only by the node that drives the placement.", nil, nil)
	copyBytesDesc = prometheus.NewDesc("holdfast_rebalance_bytes_left",
		"Bytes of replicas that must still be copied to another node. Reported only by the node that drives the placement.", nil, nil)
	copyTimeDesc = prometheus.NewDesc("holdfast_rebalance_seconds_left",
		"Time to copy the remaining replicas at the present rate, if that is known. Reported only by the node that drives the placement.", nil, nil)
	freeDesc = prometheus.NewDesc("holdfast_disk_free_bytes", "Free space of the file system with the data directory.", nil, nil)
	sizeDesc = prometheus.NewDesc("holdfast_disk_size_bytes", "Size of the file system with the data directory.", nil, nil)
)

// clusterCollector reports the state of the cluster, on the node that knows it. Its metrics are
// missing elsewhere: a zero would look like a cluster without problems.
type clusterCollector struct {
	counts func(context.Context) (placement.Counts, bool)
}

// Describe implements prometheus.Collector.
func (c *clusterCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{partitionsDesc, nodesDesc, copiesDesc, copyBytesDesc, copyTimeDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *clusterCollector) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	counts, known := c.counts(ctx)
	if !known {
		return
	}
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	for phase, n := range counts.Groups {
		gauge(partitionsDesc, float64(n), phase.String())
	}
	for health, n := range counts.Nodes {
		gauge(nodesDesc, float64(n), health.String())
	}
	gauge(copiesDesc, float64(counts.Copies))
	gauge(copyBytesDesc, float64(counts.Bytes))
	if counts.Seconds >= 0 {
		gauge(copyTimeDesc, counts.Seconds)
	}
}

// counts returns the node's counts. It returns false if another node drives the placement, or if
// the loop does not respond.
func (s *Server) counts(ctx context.Context) (placement.Counts, bool) {
	var c placement.Counts
	var known bool
	if err := s.loop.Call(ctx, func() { c, known = s.node.Counts() }); err != nil {
		return placement.Counts{}, false // the loop may still set both
	}
	return c, known
}

// diskCollector reports the space on the node's disk. A disk that hangs does not delay the other
// metrics.
type diskCollector struct {
	space func() (free, size uint64, err error)
	busy  atomic.Bool
}

// Describe implements prometheus.Collector.
func (c *diskCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- freeDesc
	ch <- sizeDesc
}

// Collect implements prometheus.Collector. It reports nothing for data in memory.
func (c *diskCollector) Collect(ch chan<- prometheus.Metric) {
	if !c.busy.CompareAndSwap(false, true) {
		return
	}
	type space struct{ free, size uint64 }
	found := make(chan space, 1)
	go func() {
		defer c.busy.Store(false)
		defer close(found)
		if free, size, err := c.space(); err == nil {
			found <- space{free, size}
		}
	}()
	select {
	case s, ok := <-found:
		if ok {
			ch <- prometheus.MustNewConstMetric(freeDesc, prometheus.GaugeValue, float64(s.free))
			ch <- prometheus.MustNewConstMetric(sizeDesc, prometheus.GaugeValue, float64(s.size))
		}
	case <-time.After(scrapeTimeout):
	}
}

// registerNode registers the metrics of the node and the cluster.
func (s *Server) registerNode() {
	info := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "holdfast_build_info", Help: "Always 1. The labels are the versions of Holdfast and of Go.",
		ConstLabels: prometheus.Labels{"version": validUTF8(s.cfg.Version), "go": runtime.Version()},
	})
	info.Set(1)
	stalls := prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "holdfast_engine_write_stalls_total", Help: "Times that the storage engine has stopped all writes because flushes or compactions were behind.",
	}, func() float64 { return float64(s.engine.(*storage.Pebble).WriteStalls()) })
	s.registry.MustRegister(
		info, stalls, &followerCollector{status: s.Status}, &clusterCollector{counts: s.counts}, &problemCollector{server: s},
		&keyspaceCollector{server: s},
		&diskCollector{space: s.diskSpace},
	)
}
