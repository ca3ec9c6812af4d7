package ordered

import (
	"cmp"
	"slices"
)

// RangeList is a list of values that each belong to a range [from, to). The ranges may overlap, and
// an empty to means that a range has no end.
type RangeList[T any] struct {
	root    *node
	entries map[span][]entry[T]
	added   uint64
}

type entry[T any] struct {
	position uint64
	value    T
}

// Add appends a value.
func (l *RangeList[T]) Add(from, to string, value T) {
	if l.entries == nil {
		l.entries = map[span][]entry[T]{}
	}
	s := span{from, to}
	l.root = l.root.set(s, true)
	l.added++
	l.entries[s] = append(l.entries[s], entry[T]{l.added, value})
}

// Empty reports whether the list has no values.
func (l *RangeList[T]) Empty() bool { return l.root == nil }

// All returns the values in the order in which they were added.
func (l *RangeList[T]) All() []T { return l.Overlapping("", "") }

// Containing returns the values whose ranges contain a key, in the order in which they were added.
func (l *RangeList[T]) Containing(key []byte) []T {
	if l.root == nil {
		return nil
	}
	return l.Overlapping(string(key), string(key)+"\x00")
}

// Overlapping returns the values whose ranges overlap a range, in the order in which they were
// added.
func (l *RangeList[T]) Overlapping(from, to string) (values []T) {
	var found []entry[T]
	for _, s := range l.root.appendOverlapping(nil, from, to) {
		found = append(found, l.entries[s]...)
	}
	slices.SortFunc(found, func(a, b entry[T]) int { return cmp.Compare(a.position, b.position) })
	for _, e := range found {
		values = append(values, e.value)
	}
	return values
}

// DeleteFunc deletes the values of exactly this range for which del returns true.
func (l *RangeList[T]) DeleteFunc(from, to string, del func(T) bool) {
	s := span{from, to}
	kept := slices.DeleteFunc(l.entries[s], func(e entry[T]) bool { return del(e.value) })
	if len(kept) > 0 {
		l.entries[s] = kept
		return
	}
	delete(l.entries, s)
	l.root = l.root.set(s, false)
}

// appendOverlapping appends the spans of a tree that begin before to, and end after from.
func (n *node) appendOverlapping(spans []span, from, to string) []span {
	if n == nil || !below(from, n.end) {
		return spans
	}
	spans = n.child[left].appendOverlapping(spans, from, to)
	if !below(n.from, to) {
		return spans
	}
	if below(from, n.to) {
		spans = append(spans, n.span)
	}
	return n.child[right].appendOverlapping(spans, from, to)
}
