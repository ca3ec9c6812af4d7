package storage

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// chores makes the calls that wait for Pebble's manifest lock, on a goroutine of its own (STO-6). A
// flush or a compaction holds that lock while it syncs the manifest.
type chores struct {
	// sample holds a token when depth is out of date, and release when there are snapshots.
	sample, release chan struct{}
	// compacted holds a token when spare iterators may pin tables that were replaced.
	compacted chan struct{}
	// depth is the number of sublevels in level 0 at the last sample.
	depth atomic.Int32

	mu        sync.Mutex
	snapshots []*pebble.Snapshot
}

func newChores() *chores {
	return &chores{sample: make(chan struct{}, 1), release: make(chan struct{}, 1), compacted: make(chan struct{}, 1)}
}

func (c *chores) run(ctx context.Context, db *pebble.DB, spares *spareIterators) {
	for {
		select {
		case <-c.sample:
			c.depth.Store(db.Metrics().Levels[0].Sublevels)
		case <-c.release:
			c.closeSnapshots()
		case <-c.compacted:
			spares.closeAll()
		case <-ctx.Done():
			return
		}
	}
}

// lastDepth returns the last sample of level 0, and asks for the next one.
func (c *chores) lastDepth() int {
	sleep.Wake(c.sample)
	return int(c.depth.Load())
}

// closeLater closes a snapshot, which makes Pebble look for a compaction.
func (c *chores) closeLater(s *pebble.Snapshot) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.snapshots = append(c.snapshots, s)
	sleep.Wake(c.release)
}

func (c *chores) closeSnapshots() {
	c.mu.Lock()
	snapshots := c.snapshots
	c.snapshots = nil
	c.mu.Unlock()
	for _, s := range snapshots {
		_ = s.Close() // it never fails
	}
}
