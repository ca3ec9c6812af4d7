package disk

import (
	"slices"
	"time"
)

// Failure is a way in which calls on a Disk fail.
type Failure int

const (
	// OneSyncFails fails one sync with EIO (ROLLBACK-9). It prefers the site that has had the fewest
	// errors, and a sync that completes a page, which the next append does not write again.
	OneSyncFails Failure = iota + 1
	// SyncsFail fails each sync that has something to write. As on Linux, a retry succeeds.
	SyncsFail
	// Full fails the calls that need space with ENOSPC. The first such write to each file is short.
	Full
)

// breakage is the state of a Failure.
type breakage struct {
	failure Failure
	// trigger waits for the sync of OneSyncFails.
	trigger *trigger
	// filled has the files that have had their short write.
	filled map[fileID]bool
	calls  int
}

// Break makes calls fail until Repair, in this program and in later ones. After patience,
// OneSyncFails settles for any sync.
func (d *Disk) Break(f Failure, patience time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.broken = breakage{failure: f, filled: map[fileID]bool{}}
	if now := time.Now(); f == OneSyncFails {
		d.broken.trigger = d.points.newTrigger(syncError, now, d.random.IntN)
		d.broken.trigger.deadline = now.Add(patience)
	}
}

// Repair ends a Failure, and returns the number of calls that have failed or were short.
func (d *Disk) Repair() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	calls := d.broken.calls
	d.broken = breakage{}
	return calls
}

// Failed reports whether a call has failed or was short since Break.
func (d *Disk) Failed() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.broken.calls > 0
}

// syncFails reports whether the sync of a file fails. writes is set if the call is a write too.
func (d *Disk) syncFails(s *site, t *target, writes bool, now time.Time) bool {
	b, rec := &d.broken, d.files.records[t.id]
	// What a sync of a directory or of a mapped file has to write is not known.
	dirty := writes || t.isDir || d.files.mapped[t.id]
	completesPage := dirty
	if !dirty && rec != nil && len(rec.undo.written) > 0 {
		// The size of the file says nothing about this, because a log may be preallocated.
		reachesPageEnd := func(r span) bool { return pages(r).From+blockSize <= r.To }
		dirty, completesPage = true, slices.ContainsFunc(rec.undo.written, reachesPageEnd)
	}
	switch {
	case !dirty:
		return false
	case b.trigger != nil && (completesPage || now.After(b.trigger.deadline)) && d.points.fires(b.trigger, s, true, now):
		b.trigger = nil
	case b.failure != SyncsFail:
		return false
	}
	b.calls++
	return true
}

// shortLength returns how much of a write fits on a disk that is almost full. It ends at a block,
// as on Linux. A write within one block is cut anywhere, or small records would rarely be.
func (d *Disk) shortLength(write span) int64 {
	n := 1 + d.random.Int64N(write.To-write.From-1)
	if first := write.From - write.From%blockSize + blockSize; first < write.To {
		return max(first, (write.From+n)/blockSize*blockSize) - write.From
	}
	return n
}

// full reports whether a call that needs space fails.
func (d *Disk) full() bool {
	if d.broken.failure == Full {
		d.broken.calls++
	}
	return d.broken.failure == Full
}
