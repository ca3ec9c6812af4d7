package watch

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
)

// batchWindow is how long a busy node batches changes. The responses to many watches are then sent
// together, and the requests that renew those watches arrive together.
const batchWindow = env.Instant(50 * time.Millisecond)

// Pacer decides when the hubs of a node deliver changes: immediately, unless the node has recently
// notified many watches. The zero value is ready to use.
type Pacer struct {
	// window is the number of the current batchWindow.
	window env.Instant
	// current and previous count the watches notified in this window and in the preceding window.
	current, previous int
}

// record counts notified watches, and returns when their hub may deliver again.
func (p *Pacer) record(now env.Instant, watches int, l *Limits) env.Instant {
	if window := now / batchWindow; window != p.window {
		if p.previous = p.current; window != p.window+1 {
			p.previous = 0
		}
		p.window, p.current = window, 0
	}
	if p.current += watches; max(p.current, p.previous) <= l.Unbatched {
		return now
	}
	l.Observer.Reached(limit.UnbatchedWatches)
	return (p.window + 1) * batchWindow
}
