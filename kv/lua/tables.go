package lua

import (
	"math"
	"reflect"

	glua "github.com/yuin/gopher-lua"
)

const (
	// maxArray is the largest index in the array part of a table.
	maxArray = 1 << 14

	readOnlyMessage = "Attempt to modify a readonly table"
)

// gopher-lua does not export the sizes of a table's parts, which the charges depend on.
var arrayField, keysField = tableField("array"), tableField("keys")

func tableField(name string) int {
	field, ok := reflect.TypeFor[table]().FieldByName(name)
	if !ok || field.Type.Kind() != reflect.Slice {
		panic("LUA-1: the tables of gopher-lua no longer have the slice " + name)
	}
	return field.Index[0]
}

func tablePart(t *table, field int) reflect.Value { return reflect.ValueOf(t).Elem().Field(field) }

// newTable returns a table with room for the given numbers of items and string keys.
func (s *sandbox) newTable(items, keys int) *table {
	items = min(items, maxArray)
	s.allocate(tableCost + 16*items)
	// A part without any capacity would grow to 32 elements at once.
	return s.main.CreateTable(max(items, 1), max(keys, 1))
}

// record returns a table with one field.
func (s *sandbox) record(name string, v value) *table {
	t := s.newTable(0, 1)
	s.set(t, str(name), v)
	return t
}

// set stores into a table without metamethods, and charges for its growth. The key must be valid.
func (s *sandbox) set(t *table, key, v value) {
	if n, ok := key.(number); ok && n >= 1 && n <= maxArray && n == number(int(n)) {
		s.setIndex(t, int(n), v)
		return
	}
	if name, ok := key.(str); ok {
		s.scan(len(name))
	}
	if t.RawGetH(key) == glua.LNil {
		if v == glua.LNil {
			return
		}
		if tablePart(t, keysField).Len() == 0 {
			s.allocate(hashCost)
		}
		s.allocate(entryCost)
	}
	s.step(4)
	t.RawSetH(detach(key), detach(v))
}

func (s *sandbox) setIndex(t *table, i int, v value) {
	if i < 1 || i > maxArray {
		s.set(t, number(i), v)
		return
	}
	if missing := i - tablePart(t, arrayField).Len(); missing > 0 {
		if v == glua.LNil {
			return
		}
		s.allocate(missing * slotCost)
	}
	t.RawSetInt(i, detach(v))
}

func index(t *table, i int) value {
	if i >= 1 && i <= maxArray {
		return t.RawGetInt(i)
	}
	return t.RawGetH(number(i))
}

// detach copies a number out of the block of 32 in which the virtual machine allocated it, so that
// storing the number does not keep the whole block alive.
func detach(v value) value {
	if n, ok := v.(number); ok {
		return number(math.Float64frombits(math.Float64bits(float64(n))))
	}
	return v
}

// length returns a border of t: an index n such that t[n] is not nil, or n is 0, and t[n+1] is nil.
// Of several borders, it tries to pick the one that Lua would: the end of a constructor such as
// {1, nil, 3}, but not an isolated index that was assigned later.
func (s *sandbox) length(t *table) int {
	low := tablePart(t, arrayField).Len()
	if index(t, low) == glua.LNil || index(t, low-1) == glua.LNil {
		low = s.constructedWithNil[t]
		if low > 0 && index(t, low) == glua.LNil {
			low = 0
		}
	}
	high := low + 1
	for high < math.MaxInt32/2 && index(t, high) != glua.LNil {
		low, high = high, 2*high
	}
	for high-low > 1 {
		s.step(1)
		if middle := (low + high) / 2; index(t, middle) == glua.LNil {
			high = middle
		} else {
			low = middle
		}
	}
	return low
}

// each calls visit for the keys and values of t in the order of next.
func (s *sandbox) each(t *table, visit func(key, v value)) {
	// Next also walks over the places of deleted keys.
	s.step(tablePart(t, arrayField).Len() + 4*tablePart(t, keysField).Len())
	for key, v := t.Next(glua.LNil); key != glua.LNil; key, v = t.Next(key) {
		if name, ok := key.(str); ok {
			s.scan(len(name))
		}
		visit(key, v)
	}
}

// checkKey raises an error unless a table can have the key.
// As in Lua, only an operator gives the error a position, and a library function does not.
func (f frame) checkKey(key value) {
	message := "table index is nil"
	if n, ok := key.(number); ok && math.IsNaN(float64(n)) {
		message = "table index is NaN"
	} else if key != glua.LNil {
		return
	}
	if f.name == opStore || f.name == opTable {
		message = f.where(1) + message
	}
	f.raise(str(message))
}

// countKeys returns the number of keys in t and its largest index, and reports whether all keys are
// indexes, which are positive integers.
func (s *sandbox) countKeys(t *table) (keys, largest int, onlyIndexes bool) {
	onlyIndexes = true
	s.each(t, func(key, _ value) {
		keys++
		if n, ok := key.(number); ok && n >= 1 && float64(n) == math.Floor(float64(n)) {
			largest = max(largest, int(min(n, math.MaxInt32)))
		} else {
			onlyIndexes = false
		}
	})
	return keys, largest, onlyIndexes
}
