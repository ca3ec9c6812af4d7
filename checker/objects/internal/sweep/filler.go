package sweep

// item is an addition that may be part of a subset.
type item struct {
	amount int64
	// rest is the sum of this amount and all later ones.
	rest      int64
	op, class int32
	// twin is the position of the previous item of the same class, or -1.
	twin  int32
	taken bool
}

// filler enumerates subsets of some items by their sum, starting with the subsets that have the
// earliest items. Of the items of one class, it only takes the earliest.
type filler struct {
	items []item
	// last holds for each class the position of its last item. The positions may be out of date.
	last []int32
	// chosen holds the positions of the items in the current subset.
	chosen []int32
	// effort and wanted are the items that the enumeration may still try and the subsets it may
	// find.
	effort, wanted int64
	// tailSums holds the subset sums of items[tail:], which lets the enumeration meet in the
	// middle. If tail is len(items), it is not used.
	tail     int
	tailSums map[int64]struct{}
}

const (
	// fillEffort and fillWanted limit an enumeration of level 0. Each level has eight times as
	// much.
	fillEffort = 1024
	fillWanted = 4
	// maxTail bounds the number of items whose subset sums are tabulated.
	maxTail = 18
)

func (f *filler) add(op, class int32, amount int64) {
	twin := f.last[class]
	if int(twin) >= len(f.items) || f.items[twin].class != class {
		twin = -1
	}
	f.last[class] = int32(len(f.items))
	f.items = append(f.items, item{amount: amount, op: op, class: class, twin: twin})
}

// exact reports subsets that have the given sum. It returns false if it may have missed some.
func (f *filler) exact(s *search, sum int64, level int32, found func(chosen []int32)) bool {
	total := int64(0)
	for k := len(f.items) - 1; k >= 0; k-- {
		total += f.items[k].amount
		f.items[k].rest = total
	}
	if total < sum {
		return true
	}
	scale := int64(1) << min(3*level, 48)
	f.effort, f.wanted, f.tail = fillEffort*scale, fillWanted*scale, len(f.items)
	if level > 0 {
		f.tabulate(s, min(len(f.items)/2, 6+3*int(level), maxTail))
	}
	return f.extend(s, 0, sum, found)
}

// tabulate lists the subset sums of the last n items.
func (f *filler) tabulate(s *search, n int) {
	sums := make([]int64, 1, 1<<n)
	f.tail, f.tailSums = len(f.items)-n, make(map[int64]struct{}, 1<<n)
	for _, it := range f.items[f.tail:] {
		for _, sum := range sums {
			sums = append(sums, sum+it.amount)
			f.tailSums[sum+it.amount] = struct{}{}
		}
	}
	s.work += 8 << n
}

func (f *filler) extend(s *search, from int, sum int64, found func([]int32)) bool {
	if sum == 0 {
		found(f.chosen)
		f.wanted--
		return f.wanted > 0
	}
	for k := from; k < len(f.items) && f.items[k].rest >= sum; k++ {
		s.work += 2
		if f.effort == 0 || s.work >= 64*workPerStep && !s.charge() {
			return false
		}
		f.effort--
		if k == f.tail {
			s.work += 4
			if _, possible := f.tailSums[sum]; !possible {
				break
			}
		}
		if f.choose(k, sum) {
			complete := f.extend(s, k+1, sum-f.items[k].amount, found)
			f.drop(k)
			if !complete {
				return false
			}
		}
	}
	return true
}

// partial reports some of the subsets whose sum is at most the given one, and what they lack.
func (f *filler) partial(s *search, sum int64, found func(chosen []int32, rest int64)) {
	f.effort = fillEffort / 4
	var extend func(from int, rest int64)
	extend = func(from int, rest int64) {
		found(f.chosen, rest)
		s.work += 8
		for k := from; k < len(f.items) && f.effort > 0; k++ {
			s.work += 2
			if f.choose(k, rest) {
				f.effort--
				extend(k+1, rest-f.items[k].amount)
				f.drop(k)
			}
		}
	}
	extend(0, sum)
}

// choose adds an item to the subset, if it fits and is the next item of its class.
func (f *filler) choose(k int, room int64) bool {
	it := &f.items[k]
	if it.amount > room || it.twin >= 0 && !f.items[it.twin].taken {
		return false
	}
	it.taken, f.chosen = true, append(f.chosen, int32(k))
	return true
}

// drop undoes the last choice.
func (f *filler) drop(k int) { f.items[k].taken, f.chosen = false, f.chosen[:len(f.chosen)-1] }
