package storage

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// maxRewrite limits the live data that is rewritten to drop the garbage, because nothing else is
// compacted in the meantime.
const maxRewrite = 1 << 30

// reclaimer frees the disk space of deleted ranges.
type reclaimer struct {
	// ctx is canceled when the engine stops.
	ctx  context.Context
	stop context.CancelFunc
	work sync.WaitGroup
	// wake holds a token when there are new ranges.
	wake chan struct{}

	mu sync.Mutex
	// ranges maps the start of each deleted range that may still take space to its end.
	ranges map[string][]byte
}

func newReclaimer() *reclaimer {
	r := &reclaimer{ranges: make(map[string][]byte), wake: make(chan struct{}, 1)}
	r.ctx, r.stop = context.WithCancel(context.Background())
	return r
}

// end waits for the work to stop.
func (r *reclaimer) end() {
	r.stop()
	r.work.Wait()
}

// Reclaim implements env.Reclaimer. Pebble drops the tables of a deleted range once the deletion is
// flushed, but not those that also hold something else, though that may be deleted as well. If at
// least half of everything is garbage, they are rewritten.
func (p *Pebble) Reclaim(lo, hi []byte) {
	r := p.reclaimer
	r.mu.Lock()
	r.ranges[string(lo)] = slices.Clone(hi)
	r.mu.Unlock()
	sleep.Wake(r.wake)
}

// reclaimAll runs until the engine stops.
func (p *Pebble) reclaimAll() {
	for ok := true; ok; {
		select {
		case <-p.reclaimer.ctx.Done():
			return
		case <-p.reclaimer.wake:
			ok = sleep.For(p.reclaimer.ctx, p.opts.ReclaimDelay) && p.reclaim()
		}
	}
}

// reclaim compacts the ranges collected so far, if that is worthwhile. It returns false if the
// engine is stopping.
func (p *Pebble) reclaim() bool {
	r := p.reclaimer
	r.mu.Lock()
	ranges := maps.Clone(r.ranges)
	r.mu.Unlock()
	if p.Flush() != nil || !sleep.For(r.ctx, p.opts.ReclaimDelay/2) {
		return false
	}
	garbage, lowest, highest := uint64(0), "", []byte(nil)
	for lo, hi := range ranges {
		size, err := p.db.EstimateDiskUsage([]byte(lo), hi)
		if err != nil {
			return false
		}
		garbage += size
		if lowest == "" || lo < lowest {
			lowest = lo
		}
		if string(hi) > string(highest) {
			highest = hi
		}
	}
	total := p.db.Metrics()
	live := max(uint64(total.Total().TablesSize), garbage) - garbage
	worth := garbage > 0 && live <= garbage && live <= maxRewrite
	if worth && p.db.Compact(r.ctx, []byte(lowest), highest, false) != nil {
		return false // Pebble reports disk errors itself
	}
	if worth || garbage == 0 {
		r.mu.Lock()
		maps.DeleteFunc(r.ranges, func(lo string, _ []byte) bool { return ranges[lo] != nil })
		r.mu.Unlock()
	}
	return true
}
