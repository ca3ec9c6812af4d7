package machine

import (
	"errors"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// ErrRangeTooLarge means that the values in the checked ranges of a request are too large to scan.
var ErrRangeTooLarge = errors.New("the values in the ranges of the transaction are too large: list fewer keys in each transaction")

// rangeChecker evaluates the kvop.CheckRange operations of one command or read. A check scans at
// most one key more than it expects. The engine reads the values along with the keys, so their
// total size is bounded too.
type rangeChecker struct {
	store *store
	// budget is the size of the values that may still be scanned.
	budget int
}

// holds reports whether the range of an operation has the expected keys and versions, including the
// writes of the current batch. It fails with ErrRangeTooLarge once the budget is exceeded.
func (c *rangeChecker) holds(op *kvop.Op) (bool, error) {
	want := op.RangeArgs.Expect
	var got kvop.Digest
	err := c.store.eachKey(op.Range(), func(key, value []byte, version uint64) bool {
		got.Add(key, version)
		c.budget -= len(value)
		return got.Count <= want.Count && c.budget >= 0
	})
	switch {
	case err != nil:
		return false, err
	case c.budget < 0:
		return false, ErrRangeTooLarge
	}
	return got == want, nil
}

// eachKey calls fn for the keys in a range, in ascending order, until it returns false. Its
// arguments are only valid during the call.
//
// The writes of the current batch are merged into the scan in key order. Which bound a scan reaches
// first thus does not depend on how the entries were divided into batches (MACH-8).
func (s *store) eachKey(r kvop.Range, fn func(key, value []byte, version uint64) bool) error {
	pending := s.overlay.writtenIn(r)
	return eachMerged(s.keys, s.scanRecords, r, keyOrder{}, pending, fn)
}

// writtenIn returns the newest write of each key in a range.
func (o *overlay) writtenIn(r kvop.Range) (written []write) {
	for i := range o.writes {
		if w := &o.writes[i]; r.Contains(w.key) && o.find(w.key) == w {
			written = append(written, *w)
		}
	}
	return written
}

// CheckRanges evaluates the kvop.CheckRange operations of a read, and sets CondFailed in the result
// of each that does not hold. It fails with ErrRangeTooLarge, and in the same cases as Get.
func (m *Machine) CheckRanges(ops []kvop.Op, results []OpResult) error {
	if err := m.readable(); err != nil {
		return err
	}
	_, err := m.executor.checkRanges(ops, results)
	return err
}

// RangeBlocked reports whether ReadBlocked is true for any key in the range.
func (m *Machine) RangeBlocked(r kvop.Range) bool { return m.participant.locks.blocksRange(r) }

// RangeLocks returns the ranges that prepared transactions have locked, in ascending order, with
// one element for each operation on a range.
func (m *Machine) RangeLocks() []RangeLock { return m.participant.locks.listRanges() }
