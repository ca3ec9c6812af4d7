package flow

import (
	"cmp"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

const (
	// MinWindow is the limit of a Window before the first sample. The limit falls below it only
	// while requests wait.
	MinWindow = 32 << 10
	// maxWindow keeps estimates from overflowing.
	maxWindow = 1 << 30

	// Started work may delay a request by minDelay plus delayPerBase times the base latency, but at
	// most by maxDelay. The margin lets the window grow when the latency does not depend on it.
	minDelay     = 100 * time.Millisecond
	delayPerBase = 3
	maxDelay     = time.Second

	// keepLimitFor is how long the limit outlasts a lighter load, whose samples underestimate it.
	keepLimitFor = time.Second
	// probeEvery is the least time between two measurements of the base latency, in latencies.
	probeEvery = 16
)

// Sample is a request whose latency is being measured. The zero value is none.
type Sample struct {
	started env.Instant
	// inFlight is the cost of all requests that were in flight at the start, including its own.
	// Work on those began no earlier than busySince.
	inFlight  int
	busySince env.Instant
	// alone is set if there was no other request.
	alone bool
}

// Valid reports whether s comes from Window.Sample.
func (s *Sample) Valid() bool { return s.inFlight > 0 }

// Window limits the cost of the requests in flight (FLOW-1). Costs are in bytes. The zero value is
// ready for use.
type Window struct {
	limit   int
	limitAt env.Instant
	// base is the latency of a request that waits for no other, and latency that of the last sample.
	base, latency time.Duration
	// busySince is when a sample last completed, or when work began after an idle time.
	busySince env.Instant
	probing   bool
	nextProbe env.Instant
}

// Limit returns the cost that may be in flight. One request is always allowed.
func (w *Window) Limit() int {
	if w.probing {
		return 0
	}
	return cmp.Or(w.limit, MinWindow)
}

// Sample begins to measure the last request of a batch that has just started. inFlight is the cost
// of all requests in flight, and wasIdle says whether there was none before the batch.
func (w *Window) Sample(now env.Instant, cost, inFlight int, wasIdle bool) Sample {
	if wasIdle {
		w.busySince = now
	}
	return Sample{started: now, inFlight: inFlight, busySince: w.busySince, alone: inFlight == cost}
}

// Observe adapts the limit to a completed sample. backlogged says whether requests are waiting.
func (w *Window) Observe(now env.Instant, s Sample, backlogged bool) {
	w.latency = now.Sub(s.started)
	switch {
	case s.alone && w.probing, w.latency < w.base:
		w.base = w.latency
	case s.alone:
		// The first request of a burst is alone here, but may wait behind the work of other leaders.
		w.base = min(w.latency, 2*w.base+minDelay/2)
	}
	// Requests complete in batches. The latency of one that arrived just before the end of a long
	// batch would overstate the rate.
	estimate := Scale(s.inFlight, now.Sub(s.busySince), w.target())
	if !backlogged {
		estimate = max(estimate, MinWindow)
	}
	w.busySince = now
	saturated := w.latency > w.target()*2/3 && !s.alone
	if saturated || estimate > w.limit || !w.probing && now.Sub(w.limitAt) > keepLimitFor {
		w.limit = max(estimate, 1)
		w.limitAt = now
	}

	// A high latency may come from the load, or from a disk or link that has become slow. Only a
	// request that runs alone can tell.
	switch {
	case s.alone || !backlogged:
		w.probing = false
	case saturated && now >= w.nextProbe:
		w.probing = true
		w.nextProbe = now.Add(probeEvery * min(w.latency, maxDelay))
	}
}

// target returns the latency that the window aims at.
func (w *Window) target() time.Duration {
	return w.base + min(minDelay+delayPerBase*w.base, maxDelay)
}

// Patience returns how long nothing may complete before the requests in flight count as blocked,
// for example by key locks. The caller should then call EndProbe, and start one more request.
func (w *Window) Patience() time.Duration { return 2 * max(w.target(), w.latency) }

// EndProbe stops waiting for a request to run alone.
func (w *Window) EndProbe() { w.probing = false }

// Scale returns the cost that completes within target, if inFlight has completed within latency.
func Scale(inFlight int, latency, target time.Duration) int {
	return int(min(int64(inFlight)*target.Microseconds()/max(latency.Microseconds(), 1), maxWindow))
}
