package clock

import (
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// Clock is the wall clock of one node. The zero value shows the true time. Shift and Reads may be
// called from any goroutine.
type Clock struct {
	offset, reads atomic.Int64
	// corrected has the deadlines that were last written to each address (WALL-2). A program may
	// wait for the same deadline again, which must not be corrected twice.
	corrected map[uint64]time.Time
}

var _ sandbox.Handler = (*Clock)(nil)

// Shift sets the distance from the true time.
func (c *Clock) Shift(offset time.Duration) { c.offset.Store(int64(offset)) }

// Reads returns how often a program has read the clock while it was shifted.
func (c *Clock) Reads() int64 { return c.reads.Load() }

// Exited implements sandbox.Handler.
func (c *Clock) Exited() { c.corrected = nil }
