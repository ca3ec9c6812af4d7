package machine

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// keyLocks holds the locks of the prepared transactions, by key. An unlocked key has no entry.
type keyLocks map[string]lock

// lock is the exclusive lock, or the shared locks, on one key.
type lock struct {
	// written is set if a prepared transaction will write the key. Nothing else may write it, and
	// only stale reads may read it.
	written bool
	// readers counts the prepared transactions that only read the key. Nothing may write it.
	readers int32
}

// update acquires or releases the locks for a prepared transaction's operations: one lock for each
// key, which is exclusive if any operation writes the key.
func (locks keyLocks) update(e evaluated, acquire bool) {
	for i := range e.ops {
		key := e.ops[i].Key
		if slices.ContainsFunc(e.ops[:i], func(op kvop.Op) bool { return bytes.Equal(op.Key, key) }) {
			continue
		}
		l := locks[string(key)]
		switch {
		case e.lastWrite(key) >= 0:
			l.written = acquire
		case acquire:
			l.readers++
		default:
			l.readers--
		}
		if l == (lock{}) {
			delete(locks, string(key))
		} else {
			locks[string(key)] = l
		}
	}
}

func (locks keyLocks) isLocked(key []byte) bool { return locks[string(key)] != lock{} }

// blocks reports whether any operation conflicts with a lock. The operations have not been
// evaluated yet, so every kvop.Expire counts as a write.
func (locks keyLocks) blocks(ops []kvop.Op) bool {
	if len(locks) == 0 {
		return false
	}
	for i := range ops {
		op := &ops[i]
		if l := locks[string(op.Key)]; l.written && op.Kind.UsesKey() || l.readers > 0 && op.Kind.Writes() {
			return true
		}
	}
	return false
}

// blocksConditions reports whether a prepared transaction will write the key of any condition. It
// differs from blocks only for lease operations, which use their key only if they have a condition.
func (locks keyLocks) blocksConditions(ops []kvop.Op) bool {
	return len(locks) > 0 && slices.ContainsFunc(ops, func(op kvop.Op) bool {
		return op.Cond != kvop.CondNone && locks[string(op.Key)].written
	})
}

// blocksScan reports whether a prepared transaction will write any key with the prefix.
func (locks keyLocks) blocksScan(prefix []byte) bool {
	for key, l := range locks {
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

// list returns the locks in ascending order of their keys.
func (locks keyLocks) list() []KeyLock {
	if len(locks) == 0 {
		return nil
	}
	all := make([]KeyLock, 0, len(locks))
	for key, l := range locks {
		all = append(all, KeyLock{key, l.written, int(l.readers)})
	}
	slices.SortFunc(all, func(a, b KeyLock) int { return cmp.Compare(a.Key, b.Key) })
	return all
}
