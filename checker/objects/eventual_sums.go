package objects

import (
	"errors"
	"math"
	"slices"
	"sort"
)

var errSumsOverflow = errors.New("the amounts of the unacknowledged additions are too large to be added up in 64 bits")

// subsetSums decides which numbers are the sum of a subset of some amounts. It tabulates the sums
// of the small amounts as ranges, which merge quickly unless the amounts are large and irregular,
// and searches through the amounts that do not fit into the table.
type subsetSums struct {
	// lowest is the sum of the negative amounts. Leaving out a negative amount is the same as
	// adding its magnitude to lowest, so the items are positive. They are sorted, and counted in
	// units.
	lowest   int64
	unit     uint64
	items    []uint64
	overflow bool
	// totals[k] is the sum of items[:k], and table holds the subset sums of items[:tabulated].
	totals    []uint64
	table     []sumRange
	tabulated int
}

// sumRange is a range of numbers, including both ends.
type sumRange struct{ low, high uint64 }

func newSubsetSums(amounts []int64) *subsetSums {
	s := &subsetSums{totals: []uint64{0}}
	magnitudes := make([]uint64, len(amounts))
	var total uint64
	for i, a := range amounts {
		magnitudes[i] = magnitude(a)
		s.lowest, s.unit = s.lowest+min(a, 0), commonDivisor(magnitudes[i], s.unit)
		s.overflow = s.overflow || magnitudes[i] >= math.MaxUint64-total
		total += magnitudes[i]
	}
	slices.Sort(magnitudes)
	for len(magnitudes) > 0 {
		// Bundles of 1, 2, 4, ... equal amounts have the same subset sums as the single amounts.
		n := sort.Search(len(magnitudes), func(i int) bool { return magnitudes[i] > magnitudes[0] })
		for size, left := 1, n; left > 0; size, left = 2*size, left-size {
			s.items = append(s.items, magnitudes[0]/s.unit*uint64(min(size, left)))
		}
		magnitudes = magnitudes[n:]
	}
	slices.Sort(s.items)
	for k, item := range s.items {
		s.totals = append(s.totals, s.totals[k]+item)
	}
	return s
}

// has reports whether a subset has the given sum. If that is not decided, the budget has the
// reason.
func (s *subsetSums) has(c *checking, sum int64) (found, decided bool) {
	target := uint64(sum - s.lowest)
	switch {
	case sum == 0:
		return true, true
	case s.overflow:
		c.budget.Stop(errSumsOverflow)
		return false, false
	case s.unit == 0 || target%s.unit != 0 || target/s.unit > s.totals[len(s.items)]:
		return false, true
	}
	if s.table == nil {
		s.tabulate(c)
	}
	found = s.search(c, len(s.items), target/s.unit)
	return found, found || c.budget.Err() == nil
}

// maxTabulated bounds the total number of ranges that are merged to build a table.
const maxTabulated = 1 << 21

func (s *subsetSums) tabulate(c *checking) {
	s.table = []sumRange{{0, 0}}
	var merged []sumRange
	for work := 0; s.tabulated < len(s.items) && work < maxTabulated; s.tabulated++ {
		// Both arrays may double, and a range has 16 bytes.
		if n := int64(len(s.table)); 64*n > c.MaxMemory || !c.budget.Spend(n/16) {
			return
		}
		work += len(s.table)
		item, plain := s.items[s.tabulated], s.table
		add := func(r sumRange) {
			if last := len(merged) - 1; last >= 0 && r.low <= merged[last].high+1 {
				merged[last].high = max(merged[last].high, r.high)
			} else {
				merged = append(merged, r)
			}
		}
		for _, r := range s.table {
			for ; len(plain) > 0 && plain[0].low <= r.low+item; plain = plain[1:] {
				add(plain[0])
			}
			add(sumRange{r.low + item, r.high + item})
		}
		s.table, merged = merged, s.table[:0]
	}
}

// search reports whether a subset of items[:n] has the given sum.
func (s *subsetSums) search(c *checking, n int, sum uint64) bool {
	if sum > s.totals[n] || !c.budget.Spend(1) {
		return false
	}
	if n == s.tabulated {
		at := sort.Search(len(s.table), func(i int) bool { return s.table[i].high >= sum })
		return s.table[at].low <= sum
	}
	// Subset sums are densest around half of the total, so the search steers towards it.
	item := s.items[n-1]
	if item > sum {
		return s.search(c, n-1, sum)
	}
	if sum > s.totals[n]/2 {
		return s.search(c, n-1, sum-item) || s.search(c, n-1, sum)
	}
	return s.search(c, n-1, sum) || s.search(c, n-1, sum-item)
}
