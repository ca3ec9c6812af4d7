package relay

import (
	"context"
	"time"
)

// line carries the bytes from one process to another under a shared limit, whichever of the two has
// opened the connection.
type line struct {
	sender, receiver uint64
	bytesPerSecond   int
}

// maxCatchUp is how much lost time a line makes up for. Without that, late timers on a busy machine
// would lower its bandwidth.
const maxCatchUp = 50 * time.Millisecond

// transmit waits until a chunk has crossed its line, or the limit has changed. It returns false if
// ctx ends first. Each connection has one chunk on the line at a time, so they share it fairly.
func (n *Net) transmit(ctx context.Context, link Link, direction Hold, rule Rule, c *chunk) bool {
	l := line{link.From, link.To, rule.BytesPerSecond}
	if direction == HoldBack {
		l = line{link.To, link.From, rule.BytesPerSecond}
	}
	n.note(link, Effects{Late: int64(len(c.data))})
	sent := time.NewTimer(n.reserve(l, len(c.data), c.read.Add(rule.Delay)))
	defer sent.Stop()
	for {
		current, changed := n.rule(link)
		if current.BytesPerSecond != l.bytesPerSecond {
			n.mu.Lock()
			delete(n.busyUntil, l)
			n.mu.Unlock()
			return true
		}
		select {
		case <-changed:
		case <-sent.C:
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// reserve queues bytes that have been ready since a given time, and returns how long it takes until
// they are sent.
func (n *Net) reserve(l line, size int, ready time.Time) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	wait := max(n.busyUntil[l].Sub(now), ready.Sub(now), -maxCatchUp)
	wait += time.Duration(size) * time.Second / time.Duration(l.bytesPerSecond)
	n.busyUntil[l] = now.Add(wait)
	return wait
}
