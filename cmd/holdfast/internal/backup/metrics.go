package backup

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// writeMetrics replaces a file for node_exporter's textfile collector, which reads all *.prom of a
// directory as another user.
func writeMetrics(path string, w *written, took time.Duration) error {
	registry := prometheus.NewRegistry()
	gauge := func(name, help string, value float64) {
		g := prometheus.NewGauge(prometheus.GaugeOpts{
			Name: name, Help: help, ConstLabels: prometheus.Labels{"cluster": strings.ToValidUTF8(w.Cluster, "\uFFFD")},
		})
		g.Set(value)
		registry.MustRegister(g)
	}
	gauge("holdfast_backup_last_success_timestamp_seconds", "Point in time of the newest backup.", float64(min(w.Time.Unix(), time.Now().Unix())))
	gauge("holdfast_backup_last_size_bytes", "Size of the newest backup.", float64(w.Bytes))
	gauge("holdfast_backup_last_duration_seconds", "Time that the newest backup took.", took.Seconds())
	return prometheus.WriteToTextfile(path, registry)
}
