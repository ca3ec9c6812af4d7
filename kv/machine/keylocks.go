package machine

import (
	"bytes"
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// lock is what the promises of transactions hold of a key.
type lock struct {
	// written: one will write it. Nobody else may write it, and only stale reads may read it.
	written bool
	// read counts those that rely on it as it is. Nobody may write it.
	read int32
}

// locked yields each key that operations touch once, and whether they write it.
func locked(ops []kvop.Op) iter.Seq2[[]byte, bool] {
	return func(yield func(key []byte, written bool) bool) {
		for i := range ops {
			key, written, first := ops[i].Key, false, true
			for j := range ops {
				if bytes.Equal(ops[j].Key, key) {
					first = first && j >= i
					written = written || changesKey(&ops[j])
				}
			}
			if first && !yield(key, written) {
				return
			}
		}
	}
}

// lock locks the keys of operations, or unlocks them.
func (t *txns) lock(ops []kvop.Op, hold bool) {
	for key, written := range locked(ops) {
		l := t.locks[string(key)]
		switch {
		case written:
			l.written = hold
		case hold:
			l.read++
		default:
			l.read--
		}
		if l == (lock{}) {
			delete(t.locks, string(key))
		} else {
			t.locks[string(key)] = l
		}
	}
}

// blocks reports whether a promise is in the way of operations.
func (t *txns) blocks(ops []kvop.Op) bool {
	if len(t.locks) == 0 {
		return false
	}
	for i := range ops {
		op := &ops[i]
		if l := t.locks[string(op.Key)]; l.written && op.Kind < kvop.GrantLease || l.read > 0 && changesKey(op) {
			return true
		} else if op.Kind == kvop.Expire && l != (lock{}) {
			return true
		}
	}
	return false
}

// blocksConditions reports whether a prepared transaction will write the key of a condition. This
// adds only the operations on leases to blocks: they do not use their key, unless they have one.
func (t *txns) blocksConditions(ops []kvop.Op) bool {
	return len(t.locks) > 0 && slices.ContainsFunc(ops, func(op kvop.Op) bool {
		return op.Cond != kvop.CondNone && t.locks[string(op.Key)].written
	})
}

// ReadBlocked reports whether a promise may change the key. Then its value may be outdated: a
// linearizable read has to wait.
func (m *Machine) ReadBlocked(key []byte) bool { return m.txns.locks[string(key)].written }

// ScanBlocked is ReadBlocked for any key with a prefix.
func (m *Machine) ScanBlocked(prefix []byte) bool {
	for key, l := range m.txns.locks {
		if l.written && len(key) >= len(prefix) && key[:len(prefix)] == string(prefix) {
			return true
		}
	}
	return false
}

// KeyLock describes the locks on a key.
type KeyLock struct {
	Key string
	// Written is set if a prepared transaction will write the key. Readers counts the prepared
	// transactions that only read it.
	Written bool
	Readers int
}

// Locks returns the locked keys in ascending order.
func (m *Machine) Locks() []KeyLock {
	if len(m.txns.locks) == 0 {
		return nil
	}
	locks := make([]KeyLock, 0, len(m.txns.locks))
	for key, l := range m.txns.locks {
		locks = append(locks, KeyLock{key, l.written, int(l.read)})
	}
	slices.SortFunc(locks, func(a, b KeyLock) int { return cmp.Compare(a.Key, b.Key) })
	return locks
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
