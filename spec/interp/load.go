package interp

import (
	"cmp"
	"slices"
)

// AppendState appends the state of the machine to dst. Machines of one Program append equal values
// exactly if their vars are equal, whatever steps have led there.
func (m *Machine) AppendState(dst []Value) []Value {
	const usualEntries = 16
	sorted := make([]write, 0, usualEntries)
	for _, v := range m.variables {
		sorted = sorted[:0]
		for at, value := range m.entries[v.id] {
			sorted = append(sorted, write{at, value})
		}
		slices.SortFunc(sorted, func(a, b write) int {
			return cmp.Or(cmp.Compare(a.at[0], b.at[0]), slices.Compare(a.at[1:], b.at[1:]))
		})
		dst = append(dst, Value(len(sorted)))
		for i := range sorted {
			dst = append(append(dst, sorted[i].at[:v.params]...), sorted[i].value)
		}
	}
	return dst
}

// LoadState replaces the state by one that a machine of the same Program has appended, and returns
// the values that follow it. The Background must give the values the meaning that they had then.
func (m *Machine) LoadState(src []Value) (rest []Value) {
	for _, lists := range m.indexes {
		clear(lists)
	}
	for _, v := range m.variables {
		clear(m.entries[v.id])
		n := src[0]
		src = src[1:]
		for range n {
			m.set(v, v.key(src[:v.params]), src[v.params])
			src = src[v.params+1:]
		}
	}
	return src
}
