package storage

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

const (
	// Up to usualRewrite bytes are rewritten to drop a byte of garbage, and up to shortRewrite while
	// the node is short of space.
	usualRewrite = 4
	shortRewrite = 32
	// upperLevels is about the most that level 0 and the base level hold. Any compaction of a range
	// may have to rewrite them.
	upperLevels = 1 << 30
	// A node is busy if it writes busyRate bytes per second. It then rests restFactor times as long
	// as it has compacted, since Pebble's own compactions have to keep up, and drop garbage too.
	busyRate   = 1 << 20
	restFactor = 20
	// From heavyRate on, Pebble compacts often enough that all garbage is left to it.
	heavyRate = 4 << 20
)

// reclaimer frees the disk space of deleted data (STO-8). Pebble only compacts when it is written
// to, so an idle node would keep that space forever.
type reclaimer struct {
	// ctx is canceled when the engine stops.
	ctx  context.Context
	stop context.CancelFunc
	work sync.WaitGroup
	// wake holds a token when there is new garbage.
	wake    chan struct{}
	garbage garbageMap
	// written counts the bytes that were applied, and deleted those that became garbage.
	written, deleted atomic.Uint64
}

func newReclaimer() *reclaimer {
	r := &reclaimer{wake: make(chan struct{}, 1)}
	r.ctx, r.stop = context.WithCancel(context.Background())
	return r
}

// end waits for the work to stop.
func (r *reclaimer) end() {
	r.stop()
	r.work.Wait()
}

// minGarbage returns the least garbage that is worth any work.
func (p *Pebble) minGarbage() uint64 { return p.opts.MemTableBytes / 32 }

// reclaimAll runs until the engine stops.
func (p *Pebble) reclaimAll() {
	r := p.reclaimer
	p.noteTombstones()
	var surveyed uint64
	for {
		select {
		case <-r.ctx.Done():
			return
		case <-r.wake:
		}
		written := r.written.Load()
		if !sleep.For(r.ctx, p.opts.ReclaimDelay) {
			return
		}
		if float64(r.written.Load()-written) > heavyRate*p.opts.ReclaimDelay.Seconds() && !p.room.short.Load() {
			sleep.Wake(r.wake)
			continue
		}
		r.garbage.sampled.Store(0)
		r.garbage.skip.Store(0)
		// Only new deletions lead to another survey, since an open snapshot keeps its tombstones.
		if p.reclaim() && r.deleted.Load()-surveyed >= p.minGarbage() {
			p.noteTombstones()
			surveyed = r.deleted.Load()
		}
	}
}

// reclaim compacts the ranges of the tables that have enough garbage. It takes one table at a time,
// from the lowest level up, so it needs little free space. It reports whether there were any.
// Pebble reports disk errors itself.
func (p *Pebble) reclaim() (found bool) {
	r := p.reclaimer
	samples := r.garbage.take()
	defer r.garbage.putBack(samples)
	tables, err := p.tables()
	if err != nil {
		return false
	}
	rewrite := uint64(usualRewrite)
	if p.room.short.Load() {
		rewrite = shortRewrite
	}
	if sumOf(samples) < max(p.minGarbage(), min(sizeOf(tables), upperLevels)/rewrite/2) {
		return false
	}
	for i := range slices.Backward(tables) {
		lo, hi := boundsOf(&tables[i])
		garbage := within(samples, lo, hi)
		if sumOf(garbage) == 0 {
			continue
		}
		size, err := p.Size(lo, hi)
		if err != nil || r.ctx.Err() != nil {
			return false
		}
		if sumOf(garbage)*rewrite < size {
			continue
		}
		if !found && p.Flush() != nil {
			return false
		}
		found = true
		if p.compact(lo, hi) != nil {
			sleep.Wake(r.wake) // It may fit once other tables have been compacted.
			continue
		}
		for k := range garbage {
			garbage[k].bytes = 0
		}
	}
	return found
}

// compact compacts a range in all levels, and then rests for as long as the node is busy.
func (p *Pebble) compact(lo, hi []byte) error {
	r := p.reclaimer
	began := time.Now()
	written := r.written.Load()
	err := p.db.Compact(r.ctx, lo, hi, false)
	rested := time.Now().Add(restFactor * time.Since(began))
	for time.Now().Before(rested) && !p.room.short.Load() {
		busy := float64(r.written.Load()-written) > busyRate*time.Since(began).Seconds()
		began = time.Now()
		written = r.written.Load()
		if !busy || !sleep.For(r.ctx, time.Second) {
			break
		}
	}
	return err
}

// tables lists the tables, from level 0 down.
func (p *Pebble) tables(opts ...pebble.SSTablesOption) ([]pebble.SSTableInfo, error) {
	levels, err := p.db.SSTables(opts...)
	return slices.Concat(levels...), err
}

func sizeOf(tables []pebble.SSTableInfo) (size uint64) {
	for i := range tables {
		size += tables[i].Size
	}
	return size
}

// boundsOf returns the range [lo, hi) of a table's keys.
func boundsOf(t *pebble.SSTableInfo) (lo, hi []byte) {
	return t.Smallest.UserKey, append(slices.Clip(t.Largest.UserKey), 0)
}
