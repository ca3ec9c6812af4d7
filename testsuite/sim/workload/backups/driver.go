package backups

import (
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/snapshots"
)

// Oracle requires that a new cluster accepts a restore. Wrong backups are reported under
// snapshots.Oracle.
const Oracle = "restore"

func (definition) Oracles() []string { return []string{Oracle} }

type driver struct {
	// store is nil if the plan has no backups.
	store *store
	// restore is nil unless the cluster is restored from a backup.
	restore *restoreClient
}

func (definition) NewDriver(r *workload.Run) workload.Driver {
	d := &driver{}
	if writesBackups(r.Plan) {
		d.store = newStore(r)
		workload.DriverOf[*snapshots.Driver](r).NewSink = d.store.begin
	}
	if from, ok := r.Imported.(*contents); ok {
		d.restore = newRestoreClient(r, from)
	}
	return d
}

func (d *driver) Start() {
	if d.restore != nil {
		d.restore.start()
	}
}

// Final implements workload.Finisher.
func (d *driver) Final() {
	if d.restore != nil {
		d.restore.addFinalReads()
	}
}

// Unfinished implements workload.LivenessChecker.
func (d *driver) Unfinished() string {
	if d.restore == nil || d.restore.ended {
		return ""
	}
	return "the restore of a backup has not ended; the last response: " + d.restore.last
}

// Export implements workload.Exporter. It checks all backups, and returns one of them to restore.
func (d *driver) Export() any {
	if d.store != nil {
		if chosen := d.store.choose(); chosen != nil {
			return chosen
		}
	}
	return nil
}
