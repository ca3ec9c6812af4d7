package machine

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/ordered"
)

// keyLocks holds the locks of the prepared transactions. Copies of it share the locks.
type keyLocks struct {
	// byKey has no entry for a key without a lock of its own.
	byKey map[string]lock
	// ranges counts the locks on each range. A range lock covers absent keys too, so nothing may
	// insert, change or delete a key in it.
	ranges map[RangeLock]int
	order  *lockOrder
}

// lockOrder finds the conflicts that involve ranges without looking at every lock (MACH-31).
type lockOrder struct {
	shared, exclusive ordered.Ranges
	// written has the keys with an exclusive lock, and deletable the locked keys that are not
	// reserved. Most workloads use no ranges, so both are only maintained while hasKeys is set: from
	// their first use until no key is locked.
	written, deletable ordered.Keys
	hasKeys            bool
}

func (o *lockOrder) setKey(key string, l lock) {
	o.written.Set(key, l.written)
	o.deletable.Set(key, l != lock{} && !kvop.IsReserved([]byte(key)))
}

// withKeys returns the order, including that of the keys.
func (locks keyLocks) withKeys() *lockOrder {
	o := locks.order
	if !o.hasKeys {
		for key, l := range locks.byKey { // the order does not matter
			o.setKey(key, l)
			o.hasKeys = true
		}
	}
	return o
}

func newKeyLocks() keyLocks {
	return keyLocks{byKey: map[string]lock{}, ranges: map[RangeLock]int{}, order: &lockOrder{}}
}

// RangeLock is a lock on a range of keys. Its bounds are as in kvop.Range.
type RangeLock struct {
	From, To string
	// Exclusive is set for the lock of a range delete, which does not cover the reserved keys. Only
	// stale reads may read the keys that it covers.
	Exclusive bool
}

func rangeLockOf(r kvop.Range, exclusive bool) RangeLock {
	return RangeLock{string(r.From), string(r.To), exclusive}
}

// lock is the exclusive lock, or the shared locks, on one key.
type lock struct {
	// written is set if a prepared transaction will write the key. Nothing else may write it, and
	// only stale reads may read it.
	written bool
	// readers counts the prepared transactions that only read the key. Nothing may write it.
	readers int32
}

// update acquires or releases the locks for a prepared transaction's operations: one lock for each
// key, which is exclusive if any operation writes the key, and one for each range.
func (locks keyLocks) update(e evaluated, acquire bool) {
	written := make(map[string]bool, len(e.ops))
	for i := range e.ops {
		if op := &e.ops[i]; op.Kind.UsesRange() {
			locks.updateRange(rangeLockOf(op.Range(), e.effect(i) == deletesRange), acquire)
		} else if !written[string(op.Key)] {
			written[string(op.Key)] = e.writes(i)
		}
	}
	for key, exclusive := range written { // the order does not matter
		l := locks.byKey[key]
		switch {
		case exclusive:
			l.written = acquire
		case acquire:
			l.readers++
		default:
			l.readers--
		}
		if l == (lock{}) {
			delete(locks.byKey, key)
		} else {
			locks.byKey[key] = l
		}
		if locks.order.hasKeys {
			locks.order.setKey(key, l)
			locks.order.hasKeys = len(locks.byKey) > 0
		}
	}
}

func (locks keyLocks) updateRange(l RangeLock, acquire bool) {
	switch {
	case acquire:
		locks.ranges[l]++
	case locks.ranges[l] > 1:
		locks.ranges[l]--
	default:
		delete(locks.ranges, l)
	}
	set := &locks.order.shared
	if l.Exclusive {
		set = &locks.order.exclusive
	}
	set.Set(l.From, l.To, locks.ranges[l] > 0)
}

// isLocked reports whether any lock forbids writing a key.
func (locks keyLocks) isLocked(key []byte) bool {
	return locks.byKey[string(key)] != lock{} || locks.inLockedRange(key)
}

// isWritten reports whether a prepared transaction will write a key.
func (locks keyLocks) isWritten(key []byte) bool {
	return locks.byKey[string(key)].written || locks.inDeletedRange(key)
}

func (locks keyLocks) inDeletedRange(key []byte) bool {
	return locks.order.exclusive.Contains(key) && !kvop.IsReserved(key)
}

func (locks keyLocks) inLockedRange(key []byte) bool {
	return locks.order.shared.Contains(key) || locks.inDeletedRange(key)
}

// blocks reports whether any operation conflicts with a lock. The operations have not been
// evaluated yet, so every kvop.Expire counts as a write.
func (locks keyLocks) blocks(ops []kvop.Op) bool {
	if len(locks.byKey) == 0 && len(locks.ranges) == 0 {
		return false
	}
	for i := range ops {
		op := &ops[i]
		if l := locks.byKey[string(op.Key)]; l.written && op.Kind.UsesKey() || l.readers > 0 && op.Kind.Writes() {
			return true
		}
		if op.Kind.Writes() && locks.inLockedRange(op.Key) || op.Kind == kvop.CheckRange && locks.blocksRange(op.Range()) {
			return true
		}
		if op.Kind.UsesKey() && locks.inDeletedRange(op.Key) || op.Kind == kvop.DeleteRange && locks.blocksDelete(op.Range()) {
			return true
		}
	}
	return false
}

// blocksConditions reports whether a prepared transaction will write the key of any condition. It
// differs from blocks only for lease operations, which use their key only if they have a condition.
func (locks keyLocks) blocksConditions(ops []kvop.Op) bool {
	return len(locks.byKey)+len(locks.ranges) > 0 && slices.ContainsFunc(ops, func(op kvop.Op) bool {
		return op.Cond != kvop.CondNone && locks.isWritten(op.Key)
	})
}

// blocksScan reports whether a prepared transaction will write any key with the prefix.
func (locks keyLocks) blocksScan(prefix []byte) bool {
	return locks.blocksRange(kvop.PrefixRange(prefix))
}

// blocksRange reports whether a prepared transaction will write any key in the range.
func (locks keyLocks) blocksRange(r kvop.Range) bool {
	from, to := string(r.From), string(r.To)
	_, written := locks.withKeys().written.First(from, to)
	return written || locks.order.exclusive.Overlaps(from, to)
}

// blocksDelete reports whether a prepared transaction uses a key that deleting the range would
// delete, or has locked a range that overlaps it.
func (locks keyLocks) blocksDelete(r kvop.Range) bool {
	from, to := string(r.From), string(r.To)
	_, used := locks.withKeys().deletable.First(from, to)
	return used || locks.order.shared.Overlaps(from, to) || locks.order.exclusive.Overlaps(from, to)
}

// KeyLock describes the locks on a key.
type KeyLock struct {
	Key string
	// Written is set if a prepared transaction will write the key. Readers counts the prepared
	// transactions that only read it.
	Written bool
	Readers int
}

// list returns the locks in ascending order of their keys.
func (locks keyLocks) list() []KeyLock {
	if len(locks.byKey) == 0 {
		return nil
	}
	all := make([]KeyLock, 0, len(locks.byKey))
	for key, l := range locks.byKey {
		all = append(all, KeyLock{key, l.written, int(l.readers)})
	}
	slices.SortFunc(all, func(a, b KeyLock) int { return cmp.Compare(a.Key, b.Key) })
	return all
}

// listRanges returns the range locks in ascending order, each as often as it is held.
func (locks keyLocks) listRanges() (all []RangeLock) {
	for l, holders := range locks.ranges {
		for range holders {
			all = append(all, l)
		}
	}
	slices.SortFunc(all, RangeLock.Compare)
	return all
}

// Compare orders range locks by their bounds.
func (l RangeLock) Compare(other RangeLock) int {
	return cmp.Or(cmp.Compare(l.From, other.From), cmp.Compare(l.To, other.To))
}
