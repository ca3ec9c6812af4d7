package disk

import "time"

// Failure is a way in which calls on a Disk fail.
type Failure int

const (
	// OneSyncFails fails one sync with EIO (ROLLBACK-9), at the site that has had the fewest errors.
	OneSyncFails Failure = iota + 1
	// SyncsFail also fails all later syncs.
	SyncsFail
	// Full fails the calls that need space with ENOSPC. The first such write to each file is short.
	Full
)

// breakage is the state of a Failure.
type breakage struct {
	failure Failure
	// trigger waits for the first sync that fails.
	trigger *trigger
	// filled has the files that have had their short write.
	filled map[fileID]bool
	calls  int
}

// Break makes calls fail until Repair, in this program and in later ones.
func (d *Disk) Break(f Failure) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.broken = breakage{failure: f, filled: map[fileID]bool{}}
	if f != Full {
		// The fault may be short, so the trigger soon settles for any sync.
		now := time.Now()
		d.broken.trigger = d.points.newTrigger(syncError, now, d.random.IntN)
		d.broken.trigger.deadline = now.Add(grace)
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

// syncFails reports whether a sync fails.
func (d *Disk) syncFails(s *site, now time.Time) bool {
	b := &d.broken
	if b.trigger != nil && d.points.fires(b.trigger, s, true, now) {
		b.trigger = nil
	} else if b.trigger != nil || b.failure != SyncsFail {
		return false
	}
	b.calls++
	return true
}

// full reports whether a call that needs space fails.
func (d *Disk) full() bool {
	if d.broken.failure == Full {
		d.broken.calls++
	}
	return d.broken.failure == Full
}
