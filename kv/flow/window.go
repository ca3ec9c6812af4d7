package flow

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

const (
	// MinWindow is the smallest limit of a Window, and its limit before the first sample.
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

// Sample describes a request that has completed.
type Sample struct {
	// Started is when the request was started.
	Started env.Instant
	// InFlight is the cost of all requests that were in flight then, including its own. Alone is set
	// if there was no other.
	InFlight int
	Alone    bool
}

// Window limits the cost of the requests in flight (FLOW-1). Costs are in bytes. The zero value is
// ready for use.
type Window struct {
	limit   int
	limitAt env.Instant
	// base is the latency of a request that waits for no other, and latency that of the last sample.
	base, latency time.Duration
	probing       bool
	nextProbe     env.Instant
}

// Limit returns the cost that may be in flight. One request is always allowed.
func (w *Window) Limit() int {
	if w.probing {
		return 0
	}
	return max(w.limit, MinWindow)
}

// Observe adapts the limit to a sample. backlogged says whether requests are waiting for room.
func (w *Window) Observe(now env.Instant, s Sample, backlogged bool) {
	w.latency = now.Sub(s.Started)
	if s.Alone || w.latency < w.base {
		w.base = w.latency
	}
	estimate := Scale(s.InFlight, w.latency, w.target())
	saturated := w.latency > w.target()*2/3 && !s.Alone
	if saturated || estimate > w.limit || !w.probing && now.Sub(w.limitAt) > keepLimitFor {
		w.limit = estimate
		w.limitAt = now
	}

	// A high latency may come from the load, or from a disk or link that has become slow. Only a
	// request that runs alone can tell.
	switch {
	case s.Alone || !backlogged:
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
