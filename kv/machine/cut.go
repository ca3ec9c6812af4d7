package machine

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft"
)

// Cut is the state of several partitions at one point in time: a view of each at the index that was
// its commit index then. The views are in ascending order of their partitions.
//
// A transaction takes effect when its decision is committed, which is before its participants
// write. A cut therefore looks up the decision about each prepared transaction in the view of its
// coordinator partition, and never waits for a key lock (MACH-22). The record of a commit is in
// that view, because it is kept until the participant has written (MACH-16).
type Cut []*RangeView

// RangeQuery describes one page of a range read.
type RangeQuery struct {
	Range kvop.Range
	// Reverse reads in descending order, and KeysOnly omits the values.
	Reverse, KeysOnly bool
	// Limit bounds the number of pairs, and Bytes the total size of their keys and values. The last
	// pair may exceed Bytes.
	Limit, Bytes int
}

// Page returns the first pairs of a range, from all partitions. more reports whether others follow.
func (c Cut) Page(q RangeQuery) (pairs []Pair, more bool, err error) {
	order := keyOrder{q.Reverse}
	var found, spare []Pair
	size := 0
	add := func(key, value []byte, version uint64) bool {
		if len(found) >= q.Limit || size >= q.Bytes {
			more = true
			return false
		}
		if q.KeysOnly {
			value = nil
		}
		found = append(found, copyPair(key, value, version))
		size += len(key) + len(value)
		return true
	}
	for _, v := range c {
		found, size = found[:0], 0
		if err := v.each(q.Range, order, c.committedWrites(v, q.Range), add); err != nil {
			return nil, false, err
		}
		if len(found) == 0 {
			continue
		}
		pairs, spare = order.merge(spare[:0], pairs, found), pairs
		if n := q.fitting(pairs); n < len(pairs) {
			pairs, more = pairs[:n], true
		}
		if more { // The page is full, so the other partitions need not be read beyond its end.
			q.Range = q.Range.Through(pairs[len(pairs)-1].Key, q.Reverse)
		}
	}
	return pairs, more, nil
}

// fitting returns how many of the pairs fit in the page.
func (q *RangeQuery) fitting(pairs []Pair) (n int) {
	for size := 0; n < len(pairs) && n < q.Limit && size < q.Bytes; n++ {
		size += len(pairs[n].Key) + len(pairs[n].Value)
	}
	return n
}

// merge appends two sorted lists to dst as one.
func (o keyOrder) merge(dst, a, b []Pair) []Pair {
	dst = slices.Grow(dst, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		if o.compare(a[0].Key, b[0].Key) < 0 {
			dst, a = append(dst, a[0]), a[1:]
		} else {
			dst, b = append(dst, b[0]), b[1:]
		}
	}
	return append(append(dst, a...), b...)
}

// CountPosition is a position in a count, which covers one partition after another. The zero value
// is the start.
type CountPosition struct {
	Group raft.GroupID
	// Key is the last key that was counted in the partition.
	Key []byte
}

// Count counts the keys of a range that follow a position, until it has seen limit keys or maxBytes
// of keys and values. If other keys follow, it also returns the position at which it has stopped.
func (c Cut) Count(r kvop.Range, after CountPosition, limit, maxBytes int) (n int, next *CountPosition, err error) {
	var last CountPosition
	size := 0
	for _, v := range c {
		rest := r
		switch {
		case v.keys.group < after.Group:
			continue
		case v.keys.group == after.Group:
			rest = r.After(after.Key, false)
		}
		err := v.each(rest, keyOrder{}, c.committedWrites(v, rest), func(key, value []byte, _ uint64) bool {
			if n >= limit || size >= maxBytes {
				next = &last
				return false
			}
			n++
			size += len(key) + len(value)
			last.Group, last.Key = v.keys.group, append(last.Key[:0], key...)
			return true
		})
		if err != nil || next != nil {
			return n, next, err
		}
	}
	return n, nil, nil
}

// Tentative reports whether a prepared transaction writes a key in the range, and its coordinator
// partition is not in the cut. Page and Count leave out these writes, although the transaction may
// have committed.
func (c Cut) Tentative(r kvop.Range) bool {
	for _, v := range c {
		for _, txn := range v.prepared {
			if txn.writesIn(r) && c.view(txn.id.Coordinator) == nil {
				return true
			}
		}
	}
	return false
}

// committedWrites returns the writes in a range that are prepared in a view, and whose transactions
// are known to have committed.
func (c Cut) committedWrites(v *RangeView, r kvop.Range) (pending pendingWrites) {
	var merged []uint64
	for _, txn := range v.prepared {
		if !txn.writesIn(r) {
			continue
		}
		coordinator, ref := c.view(txn.id.Coordinator), PreparedRef{Group: v.keys.group, Index: txn.index}
		if coordinator != nil && indexOfRef(coordinator.committed, ref) >= 0 {
			pending.writes = txn.appendWrites(pending.writes, r, v.versions.at(txn.index))
			if op := kvop.RangeDelete(txn.ops); op != nil {
				pending.deleted = append(pending.deleted, op.Range())
			}
			if v.observer != nil {
				merged = append(merged, txn.index)
			}
		}
	}
	if v.observer != nil {
		v.observer.Listed(c, v, r, merged)
	}
	return pending
}

// view returns the view of a partition, or nil.
func (c Cut) view(group raft.GroupID) *RangeView {
	i, found := slices.BinarySearchFunc(c, group, func(v *RangeView, g raft.GroupID) int { return cmp.Compare(v.keys.group, g) })
	if !found {
		return nil
	}
	return c[i]
}
