package server

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// sampleInterval is the length of a sample.
	sampleInterval = 10 * time.Second
	// maxSamples bounds the number of samples, of about 300 bytes each.
	maxSamples = int(time.Hour / sampleInterval)
)

// sampleSources are the metrics that samples are taken from.
type sampleSources struct {
	// responses are counters.
	responses map[kvpb.Code]prometheus.Metric
	// latencies are histograms with the same buckets, and commits is another histogram.
	latencies []prometheus.Metric
	commits   prometheus.Metric
}

// samples holds the samples of the last hour, for people who look at a cluster without Prometheus.
// They are differences of metrics that exist anyway, so they add no cost to requests and commits.
type samples struct {
	sources sampleSources

	mu sync.Mutex
	// last holds the values of the metrics at the end of the newest sample.
	last    metricTotals
	samples []sample
}

// sample holds the counts in one interval.
type sample struct {
	end                           time.Time
	length                        time.Duration
	responses, latencies, commits []uint32
}

// newSamples returns no samples yet. The first interval begins now.
func newSamples(sources sampleSources) *samples {
	return &samples{sources: sources, last: sources.read()}
}

// run takes samples until ctx ends.
func (s *samples) run(ctx context.Context) {
	ticker := time.NewTicker(sampleInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			s.take()
		case <-ctx.Done():
			return
		}
	}
}

// take ends a sample, and drops the oldest one if there are too many.
func (s *samples) take() {
	now := s.sources.read()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.samples) == maxSamples {
		s.samples = append(s.samples[:0], s.samples[1:]...)
	}
	s.samples = append(s.samples, sample{
		end: now.at, length: now.at.Sub(s.last.at), responses: differences(now.responses, s.last.responses),
		latencies: differences(now.latencies.counts, s.last.latencies.counts), commits: differences(now.commits.counts, s.last.commits.counts),
	})
	s.last = now
}

// response returns the samples of a node, as the response to Cluster.Recent.
func (s *samples) response(node uint64) *kvpb.RecentResponse {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := &kvpb.RecentResponse{Node: node, LatencyBounds: s.last.latencies.bounds, CommitBounds: s.last.commits.bounds}
	for _, x := range s.samples {
		out.Samples = append(out.Samples, &kvpb.Sample{
			AgeMs: uint64(time.Since(x.end).Milliseconds()), LengthMs: uint64(x.length.Milliseconds()),
			Responses: x.responses, Latencies: x.latencies, Commits: x.commits,
		})
	}
	return out
}

// metricTotals are the values of the metrics since the start of the node.
type metricTotals struct {
	at        time.Time
	responses []uint64 // by code
	latencies histogram
	commits   histogram
}

// histogram has one more bucket than bounds.
type histogram struct {
	bounds []float64
	counts []uint64
}

func (s *sampleSources) read() metricTotals {
	t := metricTotals{at: time.Now()}
	for code, m := range s.responses {
		if more := int(code) + 1 - len(t.responses); more > 0 {
			t.responses = append(t.responses, make([]uint64, more)...)
		}
		t.responses[code] = uint64(valueOf(m).GetCounter().GetValue())
	}
	for _, m := range s.latencies {
		t.latencies.add(m)
	}
	t.commits.add(s.commits)
	return t
}

// add adds the counts of a metric with the same buckets.
func (h *histogram) add(m prometheus.Metric) {
	value := valueOf(m).GetHistogram()
	if h.counts == nil {
		for _, b := range value.GetBucket() {
			h.bounds = append(h.bounds, b.GetUpperBound())
		}
		h.counts = make([]uint64, len(h.bounds)+1)
	}
	below := uint64(0)
	for i, b := range value.GetBucket() {
		h.counts[i] += b.GetCumulativeCount() - below
		below = b.GetCumulativeCount()
	}
	h.counts[len(h.bounds)] += value.GetSampleCount() - below
}

func valueOf(m prometheus.Metric) *dto.Metric {
	var value dto.Metric
	_ = m.Write(&value) // counters and histograms do not fail
	return &value
}

// differences returns the differences, without zeros at the end.
func differences(now, before []uint64) []uint32 {
	n := len(now)
	for n > 0 && now[n-1] == before[n-1] {
		n--
	}
	out := make([]uint32, n)
	for i := range out {
		out[i] = uint32(now[i] - before[i])
	}
	return out
}
