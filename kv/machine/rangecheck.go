package machine

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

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
//
// The writes of the batch are merged into the scan in key order. Which bound a scan reaches first
// thus does not depend on how the entries were divided into batches (MACH-8).
func (c *rangeChecker) holds(op *kvop.Op) (bool, error) {
	r, want := op.Range(), op.RangeArgs.Expect
	var got kvop.Digest
	within := func() bool { return got.Count <= want.Count && c.budget >= 0 }
	add := func(key, value []byte, version uint64) {
		if version != 0 && within() {
			got.Add(key, version)
			c.budget -= len(value)
		}
	}
	written := c.writtenIn(r)
	var damaged error
	lo, hi := c.store.keys.dataRange(r)
	err := c.store.scanRecords(lo, hi, func(engineKey, record []byte) bool {
		key, replaced := engineKey[kindLen:], false
		for ; len(written) > 0 && bytes.Compare(written[0].key, key) <= 0; written = written[1:] {
			add(written[0].key, written[0].value, written[0].version)
			replaced = bytes.Equal(written[0].key, key)
		}
		if !replaced {
			version, value, err := decodeValue(record)
			if err != nil {
				damaged = damagef("key %q is damaged: %w", key, err)
				return false
			}
			add(key, value, version)
		}
		return within()
	})
	if err = errors.Join(err, damaged); err != nil {
		return false, fmt.Errorf("machine: partition %d: check %v: %w", c.store.keys.group, r, err)
	}
	for _, w := range written {
		add(w.key, w.value, w.version)
	}
	if c.budget < 0 {
		return false, ErrRangeTooLarge
	}
	return got == want, nil
}

// writtenIn returns the newest write of each key in a range that the current batch has put or
// deleted, in ascending order.
func (c *rangeChecker) writtenIn(r kvop.Range) (written []*write) {
	o := &c.store.overlay
	for i := range o.writes {
		if w := &o.writes[i]; r.Contains(w.key) && o.find(w.key) == w {
			written = append(written, w)
		}
	}
	slices.SortFunc(written, func(a, b *write) int { return bytes.Compare(a.key, b.key) })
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
// one element for each operation that checks a range.
func (m *Machine) RangeLocks() []RangeLock { return m.participant.locks.listRanges() }
