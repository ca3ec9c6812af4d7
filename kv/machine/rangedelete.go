package machine

import (
	"bytes"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// A kvop.DeleteRange is evaluated by counting its keys, and applied by finding them again. A
// prepared transaction therefore stores only the range, whose exclusive lock keeps the keys as they
// were counted (MACH-23).

// evaluateDeleteRange counts the keys to delete. The operation is impossible if they are too many,
// if they would take too much memory, or if their values would take too long to scan.
func evaluateDeleteRange(x *executor, _ evaluated, op *kvop.Op, res *OpResult) error {
	r := op.Range()
	var count uint64
	var keyBytes, scanned int
	fits := func() bool {
		return count < op.RangeArgs.FewerThan && keyBytes <= x.limits.maxDeletedKeyBytes() && scanned <= x.limits.maxDeleteScan()
	}
	err := x.store.eachKey(r, func(key, value []byte, _ uint64) bool {
		if r.Deletes(key) {
			count++
			keyBytes += len(key)
		}
		scanned += len(key) + len(value)
		return fits()
	})
	res.CondFailed = !fits()
	if !res.CondFailed {
		res.Count = count
	}
	return err
}

// deleteRange deletes the keys of an operation that has been evaluated, and sets res.Changes.
func (x *executor) deleteRange(op *kvop.Op, version uint64, res *Result) error {
	r := op.Range()
	var changes []Change
	err := x.store.eachKey(r, func(key, _ []byte, _ uint64) bool {
		if r.Deletes(key) {
			changes = append(changes, Change{Index: res.Index, Key: bytes.Clone(key), Version: version, Deleted: true})
		}
		return true
	})
	if err != nil {
		return err
	}
	const perKey = 160 // a Change, and a write of the overlay
	for i := range changes {
		x.store.delete(changes[i].Key)
		x.store.produced += perKey + len(changes[i].Key)
	}
	res.Changes = &changes
	return nil
}

// RangeDeleteBlocked reports whether deleting a range would have to wait for a prepared
// transaction.
func (m *Machine) RangeDeleteBlocked(r kvop.Range) bool { return m.participant.locks.blocksDelete(r) }
