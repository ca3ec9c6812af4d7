package disk

import "time"

// UsualWriteBack is the age at which Linux writes changes back by default
// (vm.dirty_expire_centisecs).
const UsualWriteBack = 30 * time.Second

// writeBackPoll is the least time between two searches for changes that are due.
const writeBackPoll = 100 * time.Millisecond

// Age makes all unsynced changes count as old, as if the program had been idle for a long time.
func (d *Disk) Age() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, rec := range d.files.records {
		rec.dirtied = time.Time{}
	}
	for _, c := range d.names.changes {
		c.at = time.Time{}
	}
	d.writeBack(time.Now())
}

// writeBack makes the changes durable that have reached the age of Options.WriteBack (ROLLBACK-10).
// As on Linux, the age of a file's oldest change decides for all its changes.
func (d *Disk) writeBack(now time.Time) {
	if d.options.WriteBack == 0 {
		return
	}
	d.wroteBack = now
	due := func(changed time.Time) bool { return now.Sub(changed) >= d.options.WriteBack }
	for id, rec := range d.files.records {
		if due(rec.dirtied) {
			d.files.sync(id, everything)
		}
	}
	if len(d.names.changes) > 0 && due(d.names.changes[0].at) {
		d.names.retire(func(i int) bool { return due(d.names.changes[i].at) })
	}
}

// isOld reports whether Linux would usually have written back a change by now.
func isOld(changed time.Time) bool { return time.Since(changed) >= UsualWriteBack }
