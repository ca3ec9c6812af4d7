package flow

import (
	"cmp"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

const (
	// MinWindow is the limit of a Window before the first sample. The limit falls below it only
	// while requests wait, or come close to their deadlines.
	MinWindow = 32 << 10
	// maxWindow keeps estimates from overflowing.
	maxWindow = 1 << 30

	// Started work may delay a request by minDelay plus delayPerBase times the base latency, but at
	// most by maxDelay. The margin lets the window grow when the latency does not depend on it.
	minDelay     = 100 * time.Millisecond
	delayPerBase = 3
	maxDelay     = time.Second

	// maxGrowth bounds the limit by the cost that a sample has seen in flight. The latency of a few
	// cheap requests says little about a burst of expensive ones.
	maxGrowth = 64

	// keepLimitFor is how long the limit outlasts a lighter load, whose samples underestimate it.
	keepLimitFor = time.Second
	// probeEvery is the least time between two measurements of the base latency, in latencies.
	probeEvery = 16
	// lateFor is how long a sample that came close to its deadline keeps the window cautious.
	lateFor = 10 * time.Second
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
	// minimal is set if the limit had no room for two such requests.
	minimal bool
}

// Valid reports whether s comes from Window.Sample.
func (s *Sample) Valid() bool { return s.inFlight > 0 }

// Window limits the cost of the requests in flight (FLOW-1). Costs are in bytes. The zero value is
// ready for use.
type Window struct {
	// Phases is the number of log entries that a request waits for in succession, if that is more
	// than one. Each of them may be delayed by maxDelay.
	Phases int

	limit   int
	limitAt env.Instant
	// base is the latency of a request that waits for no other, and latency that of the last sample.
	base, latency time.Duration
	// busySince is when a sample last completed, or when work began after an idle time.
	busySince env.Instant
	probing   bool
	nextProbe env.Instant
	lowest    Floor
	// late is set if a sample has recently come close to its deadline, which counts until lateUntil.
	late      bool
	lateUntil env.Instant
	// timeout follows the timeouts of the samples in steps, so that no single caller decides it.
	timeout time.Duration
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
	minimal := cmp.Or(w.limit, MinWindow) < 2*cost
	return Sample{started: now, inFlight: inFlight, busySince: w.busySince, alone: inFlight == cost, minimal: minimal}
}

// ObserveDeadline records how a completed sample has met its deadline (FLOW-3). It is called before
// Observe, if the request has one.
func (w *Window) ObserveDeadline(now, arrived, deadline env.Instant) {
	timeout := deadline.Sub(arrived)
	last := cmp.Or(w.timeout, timeout)
	w.timeout = min(max(timeout, last*7/8), last*5/4, lateFor)
	if deadline.Sub(now) < timeout/4 {
		w.lateUntil = now.Add(lateFor)
	}
}

// Observe adapts the limit to a completed sample. backlogged says whether requests are waiting.
func (w *Window) Observe(now env.Instant, s Sample, backlogged bool) {
	w.latency = now.Sub(s.started)
	if s.minimal && backlogged {
		w.lowest.Raise(w.latency)
	}
	w.lowest.Add(now, w.latency)
	w.late = now < w.lateUntil
	switch {
	case s.alone && w.probing, w.latency < w.base:
		w.base = w.latency
	case s.alone:
		// The first request of a burst is alone here, but may wait behind the work of other leaders.
		w.base = min(w.latency, 2*w.base+minDelay/2)
	}
	// Requests complete in batches. The latency of one that arrived just before the end of a long
	// batch would overstate the rate.
	target := w.target()
	estimate := min(Scale(s.inFlight, now.Sub(s.busySince), target), maxGrowth*s.inFlight)
	if !backlogged && (s.alone || !w.late) {
		estimate = max(estimate, MinWindow)
	}
	w.busySince = now
	queued := w.latency > min(target, 3*w.base) || !w.lowest.Explains(w.latency)
	saturated := queued && w.latency > target*2/3 && !s.alone
	outdated := !w.probing && now.Sub(w.limitAt) > max(keepLimitFor, 4*w.base)
	if saturated || outdated || estimate > w.limit {
		w.limit = max(estimate, 1)
		w.limitAt = now
	}

	// A high latency may come from the load, or from a disk or link that has become slow. Only a
	// request that runs alone can tell. That costs two latencies, which one slow batch is not worth.
	if !queued {
		w.nextProbe = max(w.nextProbe, now.Add(4*w.base))
	}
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
	target := w.base + min(minDelay+delayPerBase*w.base, maxDelay*time.Duration(max(w.Phases, 1)))
	// If a single sync takes about maxDelay, that margin would not let the window grow.
	target = max(target, min(w.lowest.MinTarget(), 3*w.base))
	if !w.late {
		return target
	}
	// Windows that share a disk or a link each take the queue of the others for base latency, and so
	// raise each other's targets. The lowest latency is slower to follow them.
	cautious := min(w.lowest.MinTarget(), w.timeout*3/4)
	// Timeouts that no window could meet must not close it.
	lowest := w.lowest.Value()
	return min(target, max(cautious, min(lowest, w.base)*5/3, lowest+minDelay))
}

// Latency returns the latency of the last sample.
func (w *Window) Latency() time.Duration { return w.latency }

// Patience returns how long nothing may complete before the requests in flight count as blocked,
// for example by key locks. The caller should then call EndProbe, and start one more request.
func (w *Window) Patience() time.Duration { return 2 * max(w.target(), w.latency) }

// EndProbe stops waiting for a request to run alone. The lowest recent latency must then stand in
// for its result, or a machine that has become slow would keep a tiny window until the next probe.
func (w *Window) EndProbe() {
	if w.probing {
		w.base = max(w.base, w.lowest.Value())
	}
	w.probing = false
}

// Scale returns the cost that completes within target, if inFlight has completed within latency.
func Scale(inFlight int, latency, target time.Duration) int {
	return int(min(int64(inFlight)*target.Microseconds()/max(latency.Microseconds(), 1), maxWindow))
}
