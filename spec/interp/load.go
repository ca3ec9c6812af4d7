package interp

import (
	"cmp"
	"slices"
)

// AppendState appends the state of the machine to dst. Machines of one Program append equal values
// exactly if their vars are equal, whatever steps have led there.
func (m *Machine) AppendState(dst []Value) []Value {
	for _, v := range m.variables {
		if len(m.listings[v.id]) == 0 {
			m.list(v)
		}
		dst = append(dst, m.listings[v.id]...)
	}
	return dst
}

// list builds the listing of a var: the number of its entries, then the arguments and the value of
// each entry, in ascending order of the arguments.
func (m *Machine) list(v *Variable) {
	const usualEntries = 16
	sorted := make([]write, 0, usualEntries)
	for at, value := range m.entries[v.id].all() {
		sorted = append(sorted, write{at, value})
	}
	slices.SortFunc(sorted, func(x, y write) int {
		return cmp.Or(cmp.Compare(x.at.a, y.at.a), cmp.Compare(x.at.b, y.at.b), cmp.Compare(x.at.c, y.at.c))
	})
	listing := append(m.listings[v.id][:0], Value(len(sorted)))
	for i := range sorted {
		args := sorted[i].at.arguments()
		listing = append(append(listing, args[:v.params]...), sorted[i].value)
	}
	m.listings[v.id] = listing
}

// LoadState replaces the state by one that a machine of the same Program has appended, and returns
// the values that follow it. The Background must give the values the meaning that they had then.
func (m *Machine) LoadState(src []Value) (rest []Value) {
	for _, v := range m.variables {
		size := 1 + int(src[0])*(v.params+1)
		if !slices.Equal(m.listings[v.id], src[:size]) {
			m.load(v, src[:size])
		}
		src = src[size:]
	}
	return src
}

func (m *Machine) load(v *Variable, listing []Value) {
	m.entries[v.id].clear()
	for _, x := range v.indexes {
		clear(m.indexes[x.id])
	}
	for entry := range slices.Chunk(listing[1:], v.params+1) {
		m.set(v, v.key(entry[:v.params]), entry[v.params])
	}
	m.listings[v.id] = append(m.listings[v.id][:0], listing...)
}
