package interp

import "iter"

// table holds the entries of one var that differ from their initial values (INTERP-3).
//
// Most accesses have one small argument, such as the number of a replica or a request. Those
// entries are in a slice, because hashing them would take most of the interpreter's time.
type table struct {
	dense  []cell
	sparse map[key]Value
}

type cell struct {
	value   Value
	present bool
}

// maxDense bounds the length of table.dense.
const maxDense = 1 << 16

func (at key) isDense() bool { return uint64(at.a) < maxDense && at.b|at.c == 0 }

func (t *table) get(at key) (Value, bool) {
	if !at.isDense() {
		value, ok := t.sparse[at]
		return value, ok
	}
	if at.a >= Value(len(t.dense)) {
		return 0, false
	}
	return t.dense[at.a].value, t.dense[at.a].present
}

// put stores an entry, and reports whether it is new.
func (t *table) put(at key, value Value) bool {
	if !at.isDense() {
		if t.sparse == nil {
			t.sparse = map[key]Value{}
		}
		before := len(t.sparse)
		t.sparse[at] = value
		return len(t.sparse) > before
	}
	for Value(len(t.dense)) <= at.a {
		t.dense = append(t.dense, cell{})
	}
	added := !t.dense[at.a].present
	t.dense[at.a] = cell{value, true}
	return added
}

// remove deletes an entry, and reports whether it was there.
func (t *table) remove(at key) bool {
	_, present := t.get(at)
	switch {
	case !present:
	case at.isDense():
		t.dense[at.a] = cell{}
	default:
		delete(t.sparse, at)
	}
	return present
}

func (t *table) clear() {
	t.dense = t.dense[:0]
	clear(t.sparse)
}

// all yields the entries in no particular order.
func (t *table) all() iter.Seq2[key, Value] {
	return func(yield func(key, Value) bool) {
		for i, c := range t.dense {
			if c.present && !yield(key{a: Value(i)}, c.value) {
				return
			}
		}
		for at, value := range t.sparse {
			if !yield(at, value) {
				return
			}
		}
	}
}
