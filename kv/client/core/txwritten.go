package core

import (
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/ordered"
)

// writtenKeys lets the lists of an attempt find its own writes, without looking at all its keys. It
// is built by the first list, so that other transactions do not pay for it.
type writtenKeys struct {
	keys ordered.Keys
	// The last count was of the part counted of source, to which the writes add so many keys.
	// Scripts may repeat a count after every write, so each write keeps it up to date.
	source  *fetchedRange
	counted kvop.Range
	added   int
}

// index returns the index of the attempt's writes.
func (t *Tx) index() *writtenKeys {
	if t.written == nil {
		t.written = &writtenKeys{}
		for _, k := range t.keys {
			t.written.add(k)
		}
	}
	return t.written
}

// add records the writes of a key, if it has any.
func (w *writtenKeys) add(k *txKey) {
	if len(k.writes) > 0 {
		w.keys.Set(string(k.key), true)
		w.added += w.effect(k)
	}
}

// remove reverses the effect of add on the count, before the writes of a key are replaced.
func (w *writtenKeys) remove(k *txKey) { w.added -= w.effect(k) }

// effect returns by how much the writes of a key change the last count.
func (w *writtenKeys) effect(k *txKey) int {
	if w.source == nil || len(k.writes) == 0 || !w.counted.Contains(k.key) {
		return 0
	}
	stored := len(w.source.within(rangeOfKey(k.key)))
	if k.deleted() {
		return -stored
	}
	return 1 - stored
}

// writtenIn returns the keys in a range that the attempt has written, in ascending order.
func (t *Tx) writtenIn(r kvop.Range) (keys []*txKey) {
	for key := range t.index().keys.All(string(r.From), string(r.To)) {
		keys = append(keys, t.byName[key])
	}
	return keys
}

// keysAdded returns by how much the attempt's writes change the number of keys in a part of f.
func (t *Tx) keysAdded(f *fetchedRange, keys kvop.Range) int {
	w := t.index()
	if w.source == f && keys.Within(w.counted) && w.counted.Within(keys) {
		return w.added
	}
	w.source = f
	w.counted = keys
	w.added = 0
	for _, k := range t.writtenIn(keys) {
		w.added += w.effect(k)
	}
	return w.added
}

// rangeOfKey returns the range that has only one key.
func rangeOfKey(key []byte) kvop.Range { return kvop.Range{From: key, To: kvop.Successor(key)} }
