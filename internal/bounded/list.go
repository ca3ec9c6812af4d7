package bounded

import "slices"

// chunkLen is the number of elements in a full chunk of a List.
const chunkLen = 1 << 13

// List collects an unknown number of elements in small allocations. Appending to one huge slice
// needs several times its size in address space, in sudden steps that a caller who watches the heap
// cannot anticipate. The zero value is an empty list.
type List[T any] struct {
	full [][]T
	last []T
}

// Add appends an element.
func (l *List[T]) Add(x T) {
	if len(l.last) == chunkLen {
		l.full, l.last = append(l.full, l.last), make([]T, 0, chunkLen)
	}
	l.last = append(l.last, x)
}

// Slice returns all elements, or nil if there are none.
func (l *List[T]) Slice() []T {
	if len(l.full) == 0 {
		return l.last
	}
	return slices.Concat(append(l.full, l.last)...)
}
