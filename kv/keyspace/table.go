package keyspace

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/ordered"
)

// Writer collects the writes of a batch. It must copy its arguments.
type Writer interface {
	Set(key, value []byte)
	Delete(key []byte)
	DeleteRange(lo, hi []byte)
}

// table holds the records of one keyspace. Its reads see the writes of the current batch, which the
// engine does not have yet, and the writes of the current command can be undone (ETCD-2).
type table struct {
	engine env.Reader
	cache  recordCache
	// prefix begins the engine keys of all records.
	prefix []byte
	// written has the writes of the batch. A nil value is a deletion.
	written map[string][]byte
	// order has the keys of written for each kind of record. sets counts the writes of the batch,
	// including those that were undone.
	order [numKinds]writeOrder
	sets  int
	// cleared is set if the batch has deleted all records but the members.
	cleared bool
	// writes are those of the current command.
	writes []write
}

// writeOrder lets a scan find the batch's writes in its range without looking at the others
// (ETCD-6). It is brought up to date by scans, so plain puts do not pay for sorting.
type writeOrder struct {
	// live has the keys that have a value, but may be wrong about those in changed.
	live    ordered.Keys
	changed []string
}

func (t *table) noteChange(key string) {
	o := &t.order[key[0]]
	o.changed = append(o.changed, key)
}

// liveKeys returns the keys of one kind to which the batch has given a value.
func (t *table) liveKeys(kind byte) *ordered.Keys {
	o := &t.order[kind]
	for _, key := range o.changed {
		o.live.Set(key, t.written[key] != nil)
	}
	clear(o.changed)
	o.changed = o.changed[:0]
	return &o.live
}

type write struct {
	key   string
	value []byte
	// replaced is the earlier write of the key in the batch, if overwrites is set.
	replaced   []byte
	overwrites bool
	// temporary is set if the command will write the key again, so that the engine need not see this.
	temporary bool
}

func (t *table) engineKey(key string) []byte {
	return append(append(make([]byte, 0, len(t.prefix)+len(key)), t.prefix...), key...)
}

// get returns the value of a record, which must not be modified.
func (t *table) get(key string) (value []byte, found bool, err error) {
	if value, written := t.written[key]; written || t.cleared && key != kindMembers {
		return value, value != nil, nil
	}
	engineKey := t.engineKey(key)
	record := engineKey[len(t.prefix):]
	if value, found = t.cache.get(record); found {
		return value, true, nil
	}
	value, found, err = t.engine.Get(engineKey)
	if found && err == nil {
		t.cache.set(record, value)
	}
	return value, found, err
}

// getNumbers decodes a record into fields, which it leaves alone if there is none.
func (t *table) getNumbers(key string, fields []*int64) (found bool, err error) {
	value, found, err := t.get(key)
	if !found || err != nil {
		return false, err
	}
	return true, decodeNumbers(key, value, fields)
}

// scan calls fn for the records in [lo, hi), until it returns false or an error. The value is only
// valid during the call, and fn must not use the table. The records must be of one kind.
func (t *table) scan(lo, hi string, fn func(key string, value []byte) (more bool, err error)) error {
	return t.scanInPlace(lo, hi, func(key, value []byte) (bool, error) { return fn(string(key), value) })
}

// scanInPlace is scan with keys that are only valid during the call too.
func (t *table) scanInPlace(lo, hi string, fn func(key, value []byte) (more bool, err error)) error {
	live := t.liveKeys(lo[0])
	own, hasOwn := live.First(lo, hi)
	var stopped, failed error
	more := true
	visit := func(key, value []byte) {
		more, stopped = fn(key, value)
		more = more && stopped == nil
	}
	visitOwnBefore := func(end []byte) {
		for more && hasOwn && own < string(end) {
			visit([]byte(own), t.written[own])
			own, hasOwn = live.First(own+"\x00", hi)
		}
	}
	if !t.cleared && lo < hi {
		failed = t.engine.Scan(t.engineKey(lo), t.engineKey(hi), func(engineKey, value []byte) bool {
			key := engineKey[len(t.prefix):]
			visitOwnBefore(key)
			if _, replaced := t.written[string(key)]; more && !replaced {
				visit(key, value)
			}
			return more
		})
	}
	visitOwnBefore([]byte(hi))
	return cmp.Or(failed, stopped)
}

// set writes a record, or deletes it if value is nil. The table keeps value.
func (t *table) set(key string, value []byte) {
	if t.written == nil {
		t.written = map[string][]byte{}
	}
	replaced, overwrites := t.written[key]
	t.written[key] = value
	t.writes = append(t.writes, write{key: key, value: value, replaced: replaced, overwrites: overwrites})
	t.sets++
	t.noteChange(key)
}

// setTemporary is set for a record that the same command will write again.
func (t *table) setTemporary(key string, value []byte) {
	t.set(key, value)
	t.writes[len(t.writes)-1].temporary = true
}

// ignoreEngine makes a new table empty, whatever the engine has until the end of the batch.
func (t *table) ignoreEngine() {
	t.written = map[string][]byte{kindMembers: nil}
	t.cleared = true
}

// clear deletes all records but the members. It cannot be undone, and must precede the other writes
// of its command.
func (t *table) clear(w Writer, upgraded bool) {
	w.DeleteRange(t.engineKey(kindState), t.engineKey(kindMembers))
	if upgraded {
		w.DeleteRange(t.engineKey(kindTombstone), t.engineKey(kindEnd))
	}
	t.cache.clear()
	members, written := t.written[kindMembers]
	t.written, t.cleared = map[string][]byte{}, true
	clear(t.order[:])
	if written {
		t.written[kindMembers] = members
	}
}

// commit adds the writes of the command to the batch.
func (t *table) commit(w Writer) {
	key := t.engineKey("")
	for i := range t.writes {
		if t.writes[i].temporary {
			continue
		}
		key = append(key[:len(t.prefix)], t.writes[i].key...)
		value := t.writes[i].value
		if value == nil {
			w.Delete(key)
		} else {
			w.Set(key, value)
		}
		// The cache may be ahead of the engine, because get looks at the writes of the batch first.
		t.cache.set(key[len(t.prefix):], value)
	}
	t.endCommand()
}

// undo discards the writes of the command.
func (t *table) undo() {
	for _, w := range slices.Backward(t.writes) {
		t.noteChange(w.key)
		if w.overwrites {
			t.written[w.key] = w.replaced
		} else {
			delete(t.written, w.key)
		}
	}
	t.endCommand()
}

// maxIdleWrites is the number of writes for which a table keeps its memory.
const maxIdleWrites = 4096

func (t *table) endCommand() {
	clear(t.writes)
	t.writes = t.writes[:0]
	if cap(t.writes) > maxIdleWrites {
		t.writes = nil
	}
}

// endBatch forgets the writes that the engine now has.
func (t *table) endBatch() {
	if t.sets == 0 && !t.cleared {
		return
	}
	// The cost of clearing a map depends on the most entries that it has ever had.
	if t.sets > maxIdleWrites {
		t.written = nil
		clear(t.order[:])
	}
	clear(t.written)
	for kind, o := range t.order {
		clear(o.changed)
		t.order[kind] = writeOrder{changed: o.changed[:0]}
	}
	t.sets = 0
	t.cleared = false
}
