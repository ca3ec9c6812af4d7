package core

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/flow"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// minReads is the lowest limit of a readWindow, and maxReads is the most that it counts.
	minReads, maxReads = 2, 1 << 14
	// If a response of less than bulkyBytes is late, the node is a likelier cause than the link.
	bulkyBytes = 256
	// A full window admits one read in the time of responsesPerProbe responses.
	responsesPerProbe = 8
)

// readWindow limits the reads whose responses wait in the connection to one endpoint (CORE-45).
// Their requests are small, so the node executes all of them in time, and cannot see that the
// responses arrive too late.
//
// A connection delivers in order. A read that a later request has overtaken is therefore waiting
// on the node, and no longer counts. A read whose caller has given up still does.
type readWindow struct {
	endpoint int
	// sent[first:] are the reads that count, in the order of their IDs.
	sent  []sentRead
	first int
	// limit is 0 unless the connection has a queue.
	limit int
	floor flow.Floor
	// A read that exceeds the limit finds out whether the others wait on the node, or are lost.
	probeEvery time.Duration
	lastSent   env.Instant
	// waiting are the operations in the state awaitingRoom.
	waiting list
}

type sentRead struct {
	id      uint64
	at      env.Instant
	timeout time.Duration
	// depth is the number of reads that counted when this one was sent, including itself.
	depth int
}

func (w *readWindow) depth() int { return len(w.sent) - w.first }

func (w *readWindow) hasRoom(now env.Instant) bool {
	return w.limit == 0 || w.depth() < w.limit || now.Sub(w.lastSent) >= w.probeEvery
}

// add counts the current attempt of a read.
func (w *readWindow) add(o *op) {
	w.lastSent = o.cur.sent
	if w.depth() == maxReads {
		return
	}
	if w.first > len(w.sent)/2 {
		w.sent = append(w.sent[:0], w.sent[w.first:]...)
		w.first = 0
	}
	w.sent = append(w.sent, sentRead{id: o.cur.id, at: o.cur.sent, timeout: o.giveUpAt().Sub(o.submitted), depth: w.depth() + 1})
}

// observe is called for each response of the endpoint. shedding says whether calls have recently
// expired.
func (w *readWindow) observe(now env.Instant, resp *kvpb.Response, shedding bool) {
	for w.depth() > 0 && w.sent[w.first].id <= resp.Id {
		if read := &w.sent[w.first]; read.id == resp.Id && resp.Code == kvpb.Code_OK {
			w.adapt(now, read, resp, shedding)
		}
		w.first++
	}
	if w.depth() == 0 && w.waiting.n == 0 {
		w.limit = 0
	}
}

// adapt sets the limit to the number of reads that complete within the target latency.
func (w *readWindow) adapt(now env.Instant, read *sentRead, resp *kvpb.Response, shedding bool) {
	latency := now.Sub(read.at)
	if read.depth <= minReads || latency < w.floor.Value() {
		w.floor.Add(now, latency)
	}
	// On a long link, the target must leave the window room to grow.
	target := max(usualTarget(read.timeout), w.floor.Value()*3/2)
	queued := latency > (w.floor.Value()+target)/2 && resp.SizeVT() >= bulkyBytes
	if w.limit == 0 && !queued {
		return
	}
	limit := max(flow.Scale(read.depth, latency, target), minReads)
	if shedding && w.limit > 0 {
		// The limit must grow in steps. One read with a long timeout would otherwise admit a crowd
		// of reads with short ones, whose responses would all be late.
		limit = min(limit, w.limit+1)
	}
	if queued || limit > w.limit {
		w.limit = limit
		w.probeEvery = min(responsesPerProbe*target/time.Duration(limit), target)
	}
}

// readWindowOf returns the window of an endpoint.
func (c *Core) readWindowOf(ep int) *readWindow {
	for len(c.reads) <= ep {
		c.reads = append(c.reads, &readWindow{endpoint: len(c.reads)})
	}
	return c.reads[ep]
}

// resetReadWindow forgets what was measured on the previous connection to an endpoint.
func (c *Core) resetReadWindow(ep int) {
	w := c.readWindowOf(ep)
	*w = readWindow{endpoint: ep, waiting: w.waiting}
}

// usesReadWindow reports whether the attempts of an operation count in a readWindow.
func (o *op) usesReadWindow() bool { return o.read && !o.internal() && !o.waitsOnNode() }

// holdRead makes a read wait if the window of its endpoint is full, and reports whether it has.
func (c *Core) holdRead(now env.Instant, o *op, ep int) bool {
	if !o.usesReadWindow() {
		return false
	}
	w := c.readWindowOf(ep)
	if w.hasRoom(now) {
		return false
	}
	if o.state != awaitingRoom || o.heldBy != w {
		c.ops.move(o, unlinked)
		o.heldBy = w
		c.ops.move(o, awaitingRoom)
	}
	// If the endpoint falls silent, the timer finds out whether there is a better one.
	c.ops.timers.set(&o.timer, min(now.Add(c.cfg.AttemptTimeout), o.giveUpAt()))
	return true
}

// resumeReads dispatches the reads that no longer have to wait.
func (c *Core) resumeReads(now env.Instant) {
	for _, w := range c.reads {
		for w.waiting.n > 0 && (w.hasRoom(now) || !c.endpoints.connected(w.endpoint)) {
			c.dispatch(now, w.waiting.head)
		}
	}
}
