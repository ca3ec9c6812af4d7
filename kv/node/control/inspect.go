package control

import "github.com/holdfastdb/holdfast/kv/placement"

// Records returns the records on which the driver decides, or nil. idle is false while it writes
// them or has to read them again.
func (d *Driver) Records() (records *placement.State, idle bool) {
	return d.records, !d.busy && !d.stale
}

// StoringTable reports whether a write of the partition table is in progress or waiting.
func (a *Agent) StoringTable() bool { return a.store.writing || a.store.next != nil }
