package server

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// A sample has what the metrics counted in its 10 s, and only those of the last hour are kept.
func TestSamplesHaveWhatWasCountedInTheLastHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ok, unknown := prometheus.NewCounter(prometheus.CounterOpts{}), prometheus.NewCounter(prometheus.CounterOpts{})
		times := func() prometheus.Histogram {
			return prometheus.NewHistogram(prometheus.HistogramOpts{Buckets: []float64{0.001, 0.01, 0.1}})
		}
		reads, writes, commits := times(), times(), times()
		ok.Add(1000)
		commits.Observe(1)
		s := newSamples(sampleSources{
			responses: map[kvpb.Code]prometheus.Metric{kvpb.Code_OK: ok, kvpb.Code_OUTCOME_UNKNOWN: unknown},
			latencies: []prometheus.Metric{reads, writes}, commits: commits,
		})
		ctx, cancel := context.WithCancel(t.Context())
		go s.run(ctx)
		require.Empty(t, s.response(3).Samples)

		ok.Add(7)
		unknown.Inc()
		reads.Observe(0.0005)
		writes.Observe(0.05)
		writes.Observe(5)
		commits.Observe(0.002)
		time.Sleep(sampleInterval + 4*time.Second)
		synctest.Wait()
		r := s.response(3)
		require.Equal(t, uint64(3), r.Node)
		require.Equal(t, []float64{0.001, 0.01, 0.1}, r.LatencyBounds)
		require.Equal(t, r.LatencyBounds, r.CommitBounds)
		require.Len(t, r.Samples, 1)
		x := r.Samples[0]
		require.Equal(t, []uint64{4000, 10_000}, []uint64{x.AgeMs, x.LengthMs})
		require.Equal(t, []uint32{0, 7, 0, 0, 0, 0, 1}, x.Responses)
		require.Equal(t, []uint32{1, 0, 1, 1}, x.Latencies)
		require.Equal(t, []uint32{0, 1}, x.Commits)

		ok.Add(2)
		time.Sleep(59 * time.Minute)
		synctest.Wait()
		require.Equal(t, uint32(7), s.response(3).Samples[0].Responses[kvpb.Code_OK])
		time.Sleep(time.Hour)
		synctest.Wait()
		r = s.response(3)
		require.Len(t, r.Samples, 360)
		require.Empty(t, r.Samples[0].Responses)
		require.Less(t, r.Samples[0].AgeMs, uint64(time.Hour.Milliseconds()))
		cancel()
	})
}
