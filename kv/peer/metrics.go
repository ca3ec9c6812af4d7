package peer

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/kv/env"
)

// Collector returns the Prometheus metrics of the transport. Temporary peers have none.
func (t *Transport) Collector() prometheus.Collector { return &collector{t.directory} }

// collector reads the counters of all links on each scrape.
type collector struct{ directory *directory }

var peerMetrics = []struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(Stats) float64
}{
	{peerDesc("connected", "1 while there is an outgoing stream to the peer."), prometheus.GaugeValue, func(s Stats) float64 {
		if s.Connected {
			return 1
		}
		return 0
	}},
	{peerDesc("connects_total", "Outgoing streams opened."), prometheus.CounterValue, func(s Stats) float64 { return float64(s.Connects) }},
	{peerDesc("sent_messages_total", "Messages sent."), prometheus.CounterValue, func(s Stats) float64 { return float64(s.SentMessages) }},
	{peerDesc("sent_bytes_total", "Bytes of messages sent."), prometheus.CounterValue, func(s Stats) float64 { return float64(s.SentBytes) }},
	{peerDesc("sent_frames_total", "Frames sent; each carries one or more messages."), prometheus.CounterValue, func(s Stats) float64 { return float64(s.SentFrames) }},
	{peerDesc("received_messages_total", "Messages received."), prometheus.CounterValue, func(s Stats) float64 { return float64(s.ReceivedMessages) }},
	{peerDesc("received_bytes_total", "Bytes of messages received."), prometheus.CounterValue, func(s Stats) float64 { return float64(s.ReceivedBytes) }},
	{peerDesc("dropped_messages_total", "Messages dropped: the queue was full or the connection broke."), prometheus.CounterValue, func(s Stats) float64 { return float64(s.Dropped) }},
	{peerDesc("queued_messages", "Messages waiting to be sent."), prometheus.GaugeValue, func(s Stats) float64 { return float64(s.QueuedMessages) }},
	{peerDesc("queued_bytes", "Bytes of messages waiting to be sent."), prometheus.GaugeValue, func(s Stats) float64 { return float64(s.QueuedBytes) }},
}

func peerDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("holdfast_peer_"+name, help, []string{"peer", "channel"}, nil)
}

func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, m := range peerMetrics {
		ch <- m.desc
	}
}

func (c *collector) Collect(ch chan<- prometheus.Metric) {
	for _, r := range c.directory.members() {
		for channel := range env.NumChannels {
			s := r.links[channel].stats()
			for _, m := range peerMetrics {
				ch <- prometheus.MustNewConstMetric(m.desc, m.kind, m.value(s), strconv.FormatUint(uint64(r.id), 10), channel.String())
			}
		}
	}
}
