package recent

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// interval is the length of a sample.
	interval = 10 * time.Second
	// kept bounds the number of samples (REC-2).
	kept = int(time.Hour / interval)
)

// Sources are the metrics that samples are taken from.
type Sources struct {
	// Responses are counters.
	Responses map[kvpb.Code]prometheus.Metric
	// Latencies are histograms with the same buckets. Commits is one, too.
	Latencies []prometheus.Metric
	Commits   prometheus.Metric
}

// Samples holds the samples of the last hour.
type Samples struct {
	sources Sources

	mu sync.Mutex
	// last holds the values of the metrics at the end of the newest sample.
	last    totals
	samples []sample
}

// sample holds the counts in one interval.
type sample struct {
	end                           time.Time
	length                        time.Duration
	responses, latencies, commits []uint32
}

// New returns an empty Samples, whose first interval begins now.
func New(sources Sources) *Samples {
	return &Samples{sources: sources, last: sources.read()}
}

// Run takes samples until ctx ends.
func (s *Samples) Run(ctx context.Context) {
	ticker := time.NewTicker(interval)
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
func (s *Samples) take() {
	now := s.sources.read()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.samples) == kept {
		s.samples = append(s.samples[:0], s.samples[1:]...)
	}
	s.samples = append(s.samples, sample{
		end: now.at, length: now.at.Sub(s.last.at), responses: since(now.responses, s.last.responses),
		latencies: since(now.latencies.counts, s.last.latencies.counts), commits: since(now.commits.counts, s.last.commits.counts),
	})
	s.last = now
}

// Response returns the samples of a node, as the response to Cluster.Recent.
func (s *Samples) Response(node uint64) *kvpb.RecentResponse {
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

// totals are the values of the metrics since the start of the node.
type totals struct {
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

func (s *Sources) read() totals {
	t := totals{at: time.Now()}
	for code, m := range s.Responses {
		if more := int(code) + 1 - len(t.responses); more > 0 {
			t.responses = append(t.responses, make([]uint64, more)...)
		}
		t.responses[code] = uint64(valueOf(m).GetCounter().GetValue())
	}
	for _, m := range s.Latencies {
		t.latencies.add(m)
	}
	t.commits.add(s.Commits)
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

// since returns the differences, without zeros at the end.
func since(now, before []uint64) []uint32 {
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
