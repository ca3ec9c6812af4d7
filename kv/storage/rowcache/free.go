package rowcache

import "math/bits"

// A row takes the space of its size class. There are 1<<classBits classes between one power of two
// and the next, which wastes 3 % on average.
const (
	classBits = 4
	classes   = 64 << classBits
)

// sizeClass returns the class of a row of the given size, and the space that such a row takes.
func sizeClass(size int) (class, space int) {
	units := (size - 1) / align
	shift := max(bits.Len(uint(units))-classBits-1, 0)
	return shift<<classBits + units>>shift, (units>>shift + 1) << shift * align
}

// filling reports whether the ring has not been filled yet. Afterwards all its pages are resident,
// and a row in a reused place would only be overwritten sooner.
func (s *shard) filling() bool { return s.head < uint64(len(s.ring)) }

// release clears a reference, and keeps the place of its row, if any, for a later row. The free
// places of a class form a list, whose links replace the view of each row.
func (s *shard) release(ref []byte) {
	if position, ok := s.at(le.Uint64(ref)); ok && s.filling() {
		r := s.row(position)
		class, _ := sizeClass(headBytes + r.keyLen() + r.room())
		le.PutUint64(r, s.free[class])
		s.free[class] = position + 1
	}
	clear(ref)
}

// reuse takes a free place of a class, if there is one.
func (s *shard) reuse(class int) (position uint64, ok bool) {
	if s.free[class] == 0 || !s.filling() {
		return 0, false
	}
	position = s.free[class] - 1
	s.free[class] = le.Uint64(s.row(position))
	return position, true
}
