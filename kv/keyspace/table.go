package keyspace

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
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
	// prefix begins the engine keys of all records.
	prefix []byte
	// written has the writes of the batch. A nil value is a deletion.
	written map[string][]byte
	// cleared is set if the batch has deleted all records but the members.
	cleared bool
	// writes are those of the current command.
	writes []write
}

type write struct {
	key   string
	value []byte
	// replaced is the earlier write of the key in the batch, if overwrites is set.
	replaced   []byte
	overwrites bool
}

func (t *table) engineKey(key string) []byte {
	return append(append(make([]byte, 0, len(t.prefix)+len(key)), t.prefix...), key...)
}

// get returns the value of a record, which must not be modified.
func (t *table) get(key string) (value []byte, found bool, err error) {
	if value, written := t.written[key]; written || t.cleared && key != kindMembers {
		return value, value != nil, nil
	}
	return t.engine.Get(t.engineKey(key))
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
// valid during the call, and fn must not use the table.
func (t *table) scan(lo, hi string, fn func(key string, value []byte) (more bool, err error)) error {
	var own []string
	for key := range t.written {
		if lo <= key && key < hi {
			own = append(own, key)
		}
	}
	slices.Sort(own)
	var stopped, failed error
	more := true
	visit := func(key string, value []byte) {
		more, stopped = fn(key, value)
		more = more && stopped == nil
	}
	visitOwnBefore := func(end string) {
		for ; more && len(own) > 0 && own[0] < end; own = own[1:] {
			if value := t.written[own[0]]; value != nil {
				visit(own[0], value)
			}
		}
	}
	if !t.cleared && lo < hi {
		failed = t.engine.Scan(t.engineKey(lo), t.engineKey(hi), func(engineKey, value []byte) bool {
			key := string(engineKey[len(t.prefix):])
			if visitOwnBefore(key); more && (len(own) == 0 || own[0] != key) {
				visit(key, value)
			}
			return more
		})
	}
	visitOwnBefore(hi)
	return cmp.Or(failed, stopped)
}

// set writes a record, or deletes it if value is nil. The table keeps value.
func (t *table) set(key string, value []byte) {
	if t.written == nil {
		t.written = map[string][]byte{}
	}
	replaced, overwrites := t.written[key]
	t.written[key], t.writes = value, append(t.writes, write{key, value, replaced, overwrites})
}

// clear deletes all records but the members. It cannot be undone, and must precede the other writes
// of its command.
func (t *table) clear(w Writer) {
	w.DeleteRange(t.engineKey(kindState), t.engineKey(kindMembers))
	members, written := t.written[kindMembers]
	t.written, t.cleared = map[string][]byte{}, true
	if written {
		t.written[kindMembers] = members
	}
}

// commit adds the writes of the command to the batch.
func (t *table) commit(w Writer) {
	key := t.engineKey("")
	for i := range t.writes {
		key = append(key[:len(t.prefix)], t.writes[i].key...)
		if value := t.writes[i].value; value == nil {
			w.Delete(key)
		} else {
			w.Set(key, value)
		}
	}
	t.endCommand()
}

// undo discards the writes of the command.
func (t *table) undo() {
	for _, w := range slices.Backward(t.writes) {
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
	if len(t.written) > maxIdleWrites {
		t.written = nil
	}
	clear(t.written)
	t.cleared = false
}
