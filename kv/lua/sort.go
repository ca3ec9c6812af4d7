package lua

import glua "github.com/yuin/gopher-lua"

// sorter is table.sort. Scripts can see the order in which equal items end up, so it makes the same
// comparisons and exchanges as Lua 5.1: a quicksort with the median of three as its pivot.
type sorter struct {
	frame
	items *table
	order func(a, b value) bool
}

func tableSort(f frame) int {
	s := sorter{f, f.writable(1), f.L.LessThan}
	if !f.absent(2) {
		order := f.function(2)
		s.order = func(a, b value) bool { return glua.LVAsBool(f.call(order, a, b)) }
	}
	s.sort(1, f.length(s.items))
	return 0
}

func (s *sorter) at(i int) value { return index(s.items, i) }

func (s *sorter) less(a, b value) bool {
	text, _ := a.(str)
	s.step(1 + len(text)/bytesPerStep)
	return s.order(a, b)
}

func (s *sorter) swap(i, j int) {
	a, b := s.at(i), s.at(j)
	s.setIndex(s.items, i, b)
	s.setIndex(s.items, j, a)
}

// arrange swaps two items if they are out of order, and reports whether it did.
func (s *sorter) arrange(i, j int) bool {
	wrong := s.less(s.at(j), s.at(i))
	if wrong {
		s.swap(i, j)
	}
	return wrong
}

// sort sorts the items from low to high. It recurses only into the smaller part.
func (s *sorter) sort(low, high int) {
	for low < high {
		middle := (low + high) / 2
		s.arrange(low, high)
		if middle > low && !s.arrange(low, middle) {
			s.arrange(middle, high)
		}
		if high-low < 3 {
			return
		}
		if p := s.partition(low, middle, high); p-low < high-p {
			s.sort(low, p-1)
			low = p + 1
		} else {
			s.sort(p+1, high)
			high = p - 1
		}
	}
}

// partition moves the middle item to its final position, which it returns. Unlike Lua, it stays
// within the range if the order is inconsistent.
func (s *sorter) partition(low, middle, high int) int {
	pivot := s.at(middle)
	s.swap(middle, high-1)
	for left, right := low+1, high-2; ; left, right = left+1, right-1 {
		for left < high-1 && s.less(s.at(left), pivot) {
			left++
		}
		for right > low && s.less(pivot, s.at(right)) {
			right--
		}
		if right < left {
			s.swap(high-1, left)
			return left
		}
		s.swap(left, right)
	}
}
