package flow

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

const (
	ms   = time.Millisecond
	cost = 1 << 10
)

// server completes batches of requests in a fixed time plus a time for each request.
type server struct {
	Window
	now env.Instant
}

// saturate runs batches that fill the window, and returns the requests per second and the longest
// latency.
func (s *server) saturate(length, fixed, each time.Duration) (rate float64, longest time.Duration) {
	began, completed := s.now, 0
	for s.now.Sub(began) < length {
		n := min(max((s.Limit()+cost/2)/cost, 1), 4096)
		sample := s.Sample(s.now, cost, n*cost, true)
		latency := fixed + time.Duration(n)*each
		s.now = s.now.Add(latency)
		s.Observe(s.now, sample, true)
		completed += n
		longest = max(longest, latency)
	}
	return float64(completed) / s.now.Sub(began).Seconds(), longest
}

// FLOW-1: the latency does not creep up under a lasting overload.
func TestWindowStaysSmallIfTheBandwidthIsLow(t *testing.T) {
	var s server
	rate, longest := s.saturate(time.Hour, ms, ms)
	require.Greater(t, rate, 950.0)
	require.Less(t, longest, 120*ms)
}

// FLOW-1: latencies near the target must not be mistaken for load either.
func TestWindowOpensIfOnlyTheLatencyIsHigh(t *testing.T) {
	for latency := 20 * ms; latency <= time.Second; latency += 10 * ms {
		var s server
		s.saturate(5*time.Second, ms, ms)
		s.saturate(2*time.Second+12*latency, latency, 0)
		require.GreaterOrEqual(t, s.Limit(), 4096*cost, "latency %v", latency)
	}
}

func TestWindowForgetsAStall(t *testing.T) {
	var s server
	sample := s.Sample(0, cost, cost, true)
	s.now = s.now.Add(5 * time.Second)
	s.Observe(s.now, sample, true)
	s.saturate(2*time.Second, ms, ms)
	_, longest := s.saturate(time.Minute, ms, ms)
	require.Less(t, longest, 120*ms)
}

func TestEndOfALongBatchDoesNotInflateTheWindow(t *testing.T) {
	var w Window
	batch := w.Sample(0, cost, 100*cost, true)
	straggler := w.Sample(env.Instant(99*ms), cost, 101*cost, false)
	w.Observe(env.Instant(100*ms), batch, false)
	w.Observe(env.Instant(101*ms), straggler, false)
	require.Equal(t, 100*cost, w.Limit())
}

func TestOneCheapRequestDoesNotInflateTheWindow(t *testing.T) {
	var w Window
	w.Observe(env.Instant(10*time.Microsecond), w.Sample(0, cost, cost, true), false)
	require.Equal(t, 64*cost, w.Limit())
}

// FLOW-3: tight deadlines do not close the window if the load is not what makes requests late.
func TestLateWindowOpensIfOnlyTheLatencyIsHigh(t *testing.T) {
	var s server
	s.saturate(time.Second, ms, ms)
	for range 60 {
		s.ObserveDeadline(s.now, s.now.Add(-time.Second), s.now)
		s.saturate(500*ms, 500*ms, 0)
	}
	require.GreaterOrEqual(t, s.Limit(), 4096*cost)
}

// FLOW-1: a window does not wait until the latencies from before a slowdown are forgotten.
func TestLateWindowReopensSoonAfterASlowdown(t *testing.T) {
	var s server
	s.saturate(time.Second, ms, ms)
	for range 16 {
		s.ObserveDeadline(s.now, s.now.Add(-2*time.Second), s.now)
		s.saturate(250*ms, 250*ms, 0)
	}
	require.GreaterOrEqual(t, s.Limit(), 100*cost)
}

// FLOW-2.
func TestRequestsAreShedEarlyOnlyAfterOneHasExpired(t *testing.T) {
	var s Shedder
	now := env.Instant(time.Hour)
	sheds := func(waited, timeout time.Duration) bool {
		return s.Sheds(now, now.Add(-waited), now.Add(timeout-waited), 0)
	}
	require.False(t, sheds(999*ms, time.Second))
	require.True(t, sheds(time.Second, time.Second))
	require.True(t, sheds(500*ms, time.Second))
	require.False(t, sheds(499*ms, time.Second))
	require.False(t, sheds(4*time.Second, 5*time.Second), "a patient caller")
	now = now.Add(shedFor)
	require.False(t, sheds(999*ms, time.Second))
}

func TestSlowRequestsAreShedEarlier(t *testing.T) {
	var s Shedder
	now := env.Instant(time.Hour)
	sheds := func(waited, latency time.Duration) bool {
		return s.Sheds(now, now.Add(-waited), now.Add(time.Second-waited), latency)
	}
	require.False(t, sheds(900*ms, 400*ms), "nothing has expired yet")
	s.Expired(now, time.Second)
	require.True(t, sheds(200*ms, 400*ms))
	require.False(t, sheds(199*ms, 400*ms))
	require.False(t, sheds(99*ms, time.Minute), "the latency of a stall")
}
