package disk

import (
	"math"
	"slices"
	"sort"

	"github.com/holdfastdb/holdfast/internal/crash"
)

// span is a range of bytes in a file.
type span = crash.Range

// toEnd is the end of a span that has no known end. It is a multiple of blockSize, and leaves room
// for sums.
const toEnd = math.MaxInt64/4 + 1

var everything = span{To: toEnd}

// spanAt returns the span of a call's offset and length, which may be invalid or huge.
func spanAt(offset, length int64) span {
	if offset < 0 || length <= 0 {
		return span{}
	}
	return span{From: min(offset, toEnd), To: min(min(offset, toEnd)+min(length, toEnd), toEnd)}
}

func from(offset int64) span { return spanAt(offset, toEnd) }

func intersect(a, b span) span { return span{From: max(a.From, b.From), To: min(a.To, b.To)} }

// spans is a set of bytes. Its elements are sorted, and neither overlap nor touch.
type spans []span

// near returns the indexes of the elements that overlap or touch a span.
func (s spans) near(r span) (first, end int) {
	return sort.Search(len(s), func(i int) bool { return s[i].To >= r.From }), sort.Search(len(s), func(i int) bool { return s[i].From > r.To })
}

func (s *spans) add(r span) {
	if r.From >= r.To {
		return
	}
	first, end := s.near(r)
	if first < end {
		r = span{From: min(r.From, (*s)[first].From), To: max(r.To, (*s)[end-1].To)}
	}
	*s = slices.Replace(*s, first, end, r)
}

func (s *spans) remove(r span) {
	if r.From >= r.To {
		return
	}
	if first, end := s.near(r); first < end {
		var rest spans
		rest.add(span{From: (*s)[first].From, To: r.From})
		rest.add(span{From: r.To, To: (*s)[end-1].To})
		*s = slices.Replace(*s, first, end, rest...)
	}
}

// within returns the parts of a span that are in the set.
func (s spans) within(r span) (parts spans) {
	if r.From >= r.To {
		return nil
	}
	first, end := s.near(r)
	for _, e := range s[first:end] {
		parts.add(intersect(e, r))
	}
	return parts
}

// missing returns the parts of a span that are not in the set.
func (s spans) missing(r span) (gaps spans) {
	gaps.add(r)
	for _, e := range s.within(r) {
		gaps.remove(e)
	}
	return gaps
}

func (s spans) bytes() (n int64) {
	for _, e := range s {
		n += e.To - e.From
	}
	return n
}
