package machine

import (
	"errors"
	"slices"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// ErrRestoring is returned by reads while the group is being restored.
var ErrRestoring = errors.New("the cluster is being restored from a backup")

// restorer is the component that restores backups and raises versions. It owns the versionState
// (kindVersions). All commands of a restore are idempotent, and change nothing if they arrive after
// the restore has ended (MACH-14).
type restorer struct {
	store     *store
	versions  *versionState
	expiries  *expiryTable
	keyspaces *keyspaceTable

	// These components are only read: to check that no transaction is unfinished, and to find the
	// oldest entry whose version base is still needed.
	sessions    *sessionTable
	participant *participant
	coordinator *coordinator
}

// begin executes CmdBeginRestore.
func (r *restorer) begin(c *Command, res *Result) error {
	v := r.versions
	mayBegin := v.restoreID == 0 || v.restoreEnded && v.restoreID != c.Session && r.store.atLeast(feature.LevelBounds)
	if !mayBegin {
		// This is a retry, which must agree with the restore in progress.
		if r.inProgress(c, res) && c.Seq != 0 && c.Seq != v.restoreBase {
			res.Status = StatusOtherRestore
		}
		return nil
	}
	empty, err := r.isEmpty()
	switch {
	case err != nil:
		return err
	case !empty:
		res.Status = StatusNotEmpty
	case c.Seq != 0: // not a dry run
		*v = versionState{restoreID: c.Session, restoreBase: c.Seq, restoreIndex: res.Index, raises: v.allRaises()}
		r.save()
	}
	return nil
}

// isEmpty reports whether the group has no keys, no unfinished transaction that may write one, and
// no keyspace with keys or leases.
func (r *restorer) isEmpty() (bool, error) {
	if len(r.participant.byIndex) > 0 || len(r.coordinator.decisions) > 0 || !r.keyspaces.Vacant() {
		return false, nil
	}
	return r.store.isEmpty()
}

// inProgress reports whether the restore that a command belongs to has begun and not yet ended.
// Otherwise it sets res.Status.
func (r *restorer) inProgress(c *Command, res *Result) bool {
	switch {
	case r.versions.restoreID != c.Session:
		res.Status = StatusOtherRestore
	case r.versions.restoreEnded:
		res.Status = StatusRestored
	default:
		return true
	}
	return false
}

// writeKeys executes CmdRestore.
func (r *restorer) writeKeys(c *Command, res *Result) error {
	if !r.inProgress(c, res) {
		return nil
	}
	for i := range c.Ops {
		if c.Ops[i].Version > r.versions.restoreBase {
			res.Status = StatusInvalid
			return nil
		}
	}
	r.store.bulk = true
	for i := range c.Ops {
		if err := r.writeKey(&c.Ops[i]); err != nil {
			return err
		}
	}
	return nil
}

// writeKey executes a kvop.Restore. A retry does not restart the key's TTL.
func (r *restorer) writeKey(op *kvop.Op) error {
	if op.RestoresTTL() {
		current, err := r.store.read(op.Key)
		if err != nil || current.Version == op.Version {
			return err
		}
		if op.Lease != 0 && !r.expiries.leases.restore(op) {
			op.Lease = 0 // the key still expires on time
		}
		r.expiries.set(op.Key, expiry{version: op.Version, trigger: r.expiries.triggerOf(op)})
	}
	r.store.put(op.Key, op.Value, op.Version)
	return nil
}

// end executes CmdEndRestore. The restore may have begun long ago, so it raises the versions again.
func (r *restorer) end(c *Command, res *Result) error {
	if !r.inProgress(c, res) {
		return nil
	}
	if r.store.atLeast(feature.LevelBounds) {
		r.raise(min(c.Seq, MaxRestoreBase), res)
		if res.Status != StatusOK {
			return nil
		}
	}
	r.versions.restoreEnded = true
	r.save()
	if !r.store.atLeast(feature.LevelKeyspaces) {
		return nil
	}
	return r.keyspaces.raise(min(c.Seq, MaxRestoreBase), c.Session)
}

// raise executes CmdRaiseVersions. It gives the current entry a version of at least floor, so that
// the versions of all later writes exceed floor.
func (r *restorer) raise(floor uint64, res *Result) {
	if r.versions.at(res.Index) >= floor {
		return
	}
	raises := r.neededRaises()
	if len(raises) >= maxRaises {
		res.Status = StatusInvalid
		return
	}
	r.versions.raises = append(raises, raise{from: res.Index, base: floor - res.Index})
	r.save()
	r.store.hasher.add(hashVersions, 0, floor)
}

// raiseOffline makes the versions of all later writes exceed floor without a log entry, in a batch
// of its own.
func (r *restorer) raiseOffline(floor uint64) error {
	applied := r.store.meta.index
	if r.versions.at(applied+1) > floor {
		return nil
	}
	r.versions.raises = append(r.neededRaises(), raise{from: applied + 1, base: floor - applied})
	r.store.begin()
	r.store.setRecord(r.store.keys.key(nil, kindVersions), r.versions.append(nil))
	return r.store.applyBatch()
}

// neededRaises returns a copy of the raises, without the old ones that nothing refers to any more.
func (r *restorer) neededRaises() []raise {
	raises := r.versions.raises
	if len(raises) >= keptRaises {
		oldest := min(r.sessions.oldestIndex(), r.participant.oldestIndex())
		for len(raises) >= keptRaises && raises[1].from <= oldest {
			raises = raises[1:]
		}
	}
	return slices.Clone(raises)
}

func (r *restorer) save() {
	r.store.setRecord(r.store.keys.key(nil, kindVersions), r.versions.append(nil))
	r.store.hasher.add(hashVersions, r.versions.restoreID, r.versions.restoreBase)
}
