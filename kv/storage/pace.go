package storage

import (
	"sync/atomic"
	"time"
)

// pacer delays writes while compactions fall behind. Otherwise level 0 grows until Pebble stalls
// all writes for seconds. A leader whose state machine is blocked for that long steps down, and its
// partitions become unavailable.
type pacer struct {
	// depth returns the number of sublevels in level 0, which is how many of its files a read may
	// have to search.
	depth func() int
	sleep func(time.Duration)
	// written counts the bytes written since the depth was last checked.
	written atomic.Int64
}

const (
	// paceBytes is the number of bytes written between two delays.
	paceBytes = 1 << 20
	// paceDepth is the depth at which writes start to be delayed. Installing a Raft snapshot of a
	// gigabyte stays below it. Each further paceStep doubles the delay, up to maxPace.
	paceDepth, paceStep = 48, 8
	maxPace             = 256 * time.Millisecond
)

// wrote is called after each write.
func (p *pacer) wrote(bytes int) {
	if p.written.Add(int64(bytes)) < paceBytes {
		return
	}
	p.written.Store(0)
	if d := paceDelay(p.depth()); d > 0 {
		p.sleep(d)
	}
}

func paceDelay(depth int) time.Duration {
	if depth < paceDepth {
		return 0
	}
	return min(time.Millisecond<<min((depth-paceDepth)/paceStep, 10), maxPace)
}
