package flow

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

const cost = 1 << 10

// server completes batches of requests in a fixed time plus a time for each request.
type server struct {
	Window
	delay   FixedDelay
	timeout time.Duration
	now     env.Instant
}

func newServer() *server { return &server{timeout: time.Minute} }

// saturate runs batches that fill the window, and returns the requests per second and the longest
// latency.
func (s *server) saturate(length, fixed, each time.Duration) (rate float64, longest time.Duration) {
	began, completed := s.now, 0
	for s.now.Sub(began) < length {
		if s.delay.StartsEmptyJob(s.now) {
			s.now = s.now.Add(fixed)
			s.delay.Observe(fixed, true)
		}
		n := min(max((s.Limit()+cost/2)/cost, 1), 4096)
		sample := s.Sample(s.now, cost, n*cost, true)
		latency := fixed + time.Duration(n)*each
		s.now = s.now.Add(latency)
		s.delay.Observe(latency, false)
		s.Observe(s.now, sample, s.delay.Value(), s.now.Add(s.timeout-latency), true)
		completed += n
		longest = max(longest, latency)
	}
	return float64(completed) / s.now.Sub(began).Seconds(), longest
}

// FLOW-1: the latency does not creep up under a lasting overload.
func TestWindowStaysSmallIfTheBandwidthIsLow(t *testing.T) {
	rate, longest := newServer().saturate(time.Hour, ms, ms)
	require.Greater(t, rate, 950.0)
	require.Less(t, longest, 120*ms)
}

// FLOW-1: latencies near the target must not be mistaken for load either.
func TestWindowOpensIfOnlyTheLatencyIsHigh(t *testing.T) {
	for latency := 20 * ms; latency <= time.Second; latency += 10 * ms {
		s := newServer()
		s.saturate(5*time.Second, ms, ms)
		s.saturate(2*time.Second+8*latency, latency, 0)
		require.GreaterOrEqual(t, s.Limit(), 4096*cost, "latency %v", latency)
	}
}

// FLOW-3: an empty job that meets a stall does not raise the target for long.
func TestWindowForgetsAStall(t *testing.T) {
	s := newServer()
	s.delay.Observe(5*time.Second, true)
	s.saturate(5*time.Second, ms, ms)
	_, longest := s.saturate(time.Minute, ms, ms)
	require.Less(t, longest, 120*ms)
}

// FLOW-3.
func TestWindowOfSlowMachinesMeetsTheTimeouts(t *testing.T) {
	s := newServer()
	s.timeout = 2 * time.Second
	s.saturate(10*time.Second, 400*ms, ms)
	rate, longest := s.saturate(time.Minute, 400*ms, ms)
	require.Greater(t, rate, 550.0)
	require.Less(t, longest, 1400*ms)
}

func TestEndOfALongBatchDoesNotInflateTheWindow(t *testing.T) {
	w := Window{limit: 100 * cost}
	batch := w.Sample(0, cost, 100*cost, true)
	straggler := w.Sample(env.Instant(99*ms), cost, 101*cost, false)
	w.Observe(env.Instant(100*ms), batch, 0, env.Never, false)
	w.Observe(env.Instant(101*ms), straggler, 0, env.Never, false)
	require.InEpsilon(t, 100*cost, w.Limit(), 0.015)
}

func TestOneCheapRequestDoesNotInflateTheWindow(t *testing.T) {
	var w Window
	w.Observe(env.Instant(10*time.Microsecond), w.Sample(0, cost, cost, true), 0, env.Never, false)
	require.Equal(t, InitialWindow+(64*cost-InitialWindow)/3, w.Limit())
}

// FLOW-1: a lull in an overload must not admit more than completes in time.
func TestLullDoesNotInflateTheWindowOfExpensiveRequests(t *testing.T) {
	w := Window{limit: 5 * cost}
	w.Observe(env.Instant(150*ms), w.Sample(0, cost, cost, true), 0, env.Instant(time.Second), false)
	require.LessOrEqual(t, w.Limit(), 5*cost)
}

// FLOW-1: a light load on a slow disk must not shrink the window to just that load.
func TestSlowDiskKeepsRoomInTheWindow(t *testing.T) {
	var w Window
	w.Observe(env.Instant(1400*ms), w.Sample(0, cost, 5*cost, true), 500*ms, env.Instant(2*time.Second), false)
	require.Equal(t, InitialWindow, w.Limit())
}

// FLOW-1: neither a request that just misses a batch nor one that just makes it decides the limit.
func TestOneSampleMovesTheLimitOnlyPartOfTheWay(t *testing.T) {
	limitAfter := func(latency time.Duration) int {
		w := Window{limit: 1000 * cost}
		w.Observe(env.Instant(latency), w.Sample(0, cost, 1000*cost, true), 0, env.Never, true)
		return w.Limit()
	}
	require.InEpsilon(t, 750*cost, limitAfter(2*queueDelay), 0.01)
	require.InEpsilon(t, 1333*cost, limitAfter(queueDelay/2), 0.01)
}
