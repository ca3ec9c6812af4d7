package inprocess

import "time"

// maxWorkPerInstant bounds the jobs and timers that a node starts at one instant of virtual time. A
// node can only keep itself busy with those, and while it is busy, virtual time stands still.
const maxWorkPerInstant = 20_000

// spinCheck counts the jobs and timers of one process. It belongs to the event loop.
type spinCheck struct {
	instant time.Time
	work    int
	spun    bool
}

// spinning counts a job or a timer, and reports whether there have ever been too many.
func (c *spinCheck) spinning(now time.Time) bool {
	if !now.Equal(c.instant) {
		c.instant, c.work = now, 0
	}
	c.work++
	c.spun = c.spun || c.work > maxWorkPerInstant
	return c.spun
}

// countWork reports a node that spins. From then on it slows the node down, so that virtual time
// passes and the run can end.
func (h *host) countWork() {
	reported := h.spins.spun
	if !h.spins.spinning(time.Now()) {
		return
	}
	if !reported {
		h.process.node.Violate(OracleTimer, "busy-loop", "started %d jobs and timers without waiting for anything", maxWorkPerInstant)
	}
	h.ticks.enter()
	defer h.ticks.leave()
	time.Sleep(time.Millisecond) // even if the process has ended, since its loop may still run
}
