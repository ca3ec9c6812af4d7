package sweep

import (
	"math/bits"
	"slices"
	"sort"
)

var counterKind = &kind{newModel: newCounter, replay: replayCounter}

func replayCounter(ops []Op, order []int32) bool {
	value := int64(0)
	for _, i := range order {
		if o := &ops[i]; !o.Read {
			value += o.Number
		} else if o.Number != value {
			return false
		}
	}
	return true
}

// The tiers of a counter's moves.
const (
	tierAcknowledged = iota
	tierRecent       // additions with an unknown outcome that were called a short time ago
	tierMatching     // older ones that lead straight to the value of a read
	tierAny          // all additions with an unknown outcome
	tierSubsets      // this and the following tiers look ever longer for subsets that fill a gap
)

const (
	// fewAmounts is the number of pools up to which tierRecent offers all of them.
	fewAmounts = 12
	// recentAdditions is the number of additions that tierRecent offers otherwise.
	recentAdditions = 3

	// ageCost is charged for each doubling of the age of an addition with an unknown outcome.
	ageCost = 60
	// matchingCost and anyCost are added to the cost of tierRecent for the later tiers.
	matchingCost = 450
	anyCost      = 1250
	// repaymentCost is the cost of spending an addition when a read proves that one is missing.
	repaymentCost = -10
)

// counter is what the two models of a counter have in common. A move is the index of an addition,
// and open reads are marked. The trail counts the additions that have been spent from each pool.
type counter struct {
	ops   []Op
	start int64
	// class has an element for each operation. Interchangeable additions have the same class. The
	// class of an addition with an unknown outcome is its pool.
	class []int32
	// seen holds for each class the last round of proposals that came across it.
	seen  []int
	round int
	// unknown lists the additions with an unknown outcome, and pools groups them by amount.
	unknown []int32
	pools   []pool
	poolOf  map[int64]int32
	// spent is the sum of the additions that have been taken from the pools.
	spent int64
}

func newCounter(p *problem) model {
	c := &counter{ops: p.ops, start: p.start.Number, class: make([]int32, len(p.ops)), poolOf: map[int64]int32{}}
	classes, grows := map[int64]int32{}, true
	for i := range p.ops {
		o := &p.ops[i]
		switch {
		case o.Read:
			continue
		case o.Return == Never:
			c.class[i] = intern(c.poolOf, o.Number)
			if int(c.class[i]) == len(c.pools) {
				c.pools = append(c.pools, pool{})
			}
			c.pools[c.class[i]].ops = append(c.pools[c.class[i]].ops, int32(i))
			c.unknown = append(c.unknown, int32(i))
		case o.optional:
			c.class[i] = 2*intern(classes, o.Number) + 1
		default:
			c.class[i] = 2 * intern(classes, o.Number)
		}
		grows = grows && o.Number > 0
	}
	c.seen = make([]int, 2*len(classes))
	if grows {
		return newGrowing(c)
	}
	return newSigned(c)
}

// intern numbers amounts in the order in which it first sees them.
func intern(ids map[int64]int32, amount int64) int32 {
	id, ok := ids[amount]
	if !ok {
		id = int32(len(ids))
		ids[amount] = id
	}
	return id
}

// reach holds the sum of some positive amounts and the sum of some negative amounts.
type reach struct{ up, down int64 }

func reachOf(amount int64) reach        { return reach{max(amount, 0), min(amount, 0)} }
func (r reach) plus(other reach) reach  { return reach{r.up + other.up, r.down + other.down} }
func (r reach) minus(other reach) reach { return reach{r.up - other.up, r.down - other.down} }

// acknowledged returns the sums of the acknowledged additions in each prefix of the operations, and
// for each read the length of the prefix that was called before the read returned.
func (c *counter) acknowledged() (called []reach, end []int32) {
	called, end = make([]reach, len(c.ops)+1), make([]int32, len(c.ops))
	for i := range c.ops {
		called[i+1] = called[i]
		if o := &c.ops[i]; o.Read {
			end[i] = int32(sort.Search(len(c.ops), func(k int) bool { return c.ops[k].Call > o.Return }))
		} else if o.Return != Never {
			called[i+1] = called[i].plus(reachOf(o.Number))
		}
	}
	return called, end
}

func (c *counter) initial() int64 { return c.start }

func (c *counter) change(key, delta int32) {
	p := &c.pools[key]
	p.spent += delta
	c.spent += int64(delta) * c.ops[p.ops[0]].Number
}

func (c *counter) admit(s *search, i int32) {
	if o := &c.ops[i]; o.Read && o.Number == s.value {
		s.place(i)
	} else {
		s.insert(i, o.Read)
	}
}

// skip returns the move that lets the first open operation, an optional one, return without effect.
func (c *counter) skip() int32 { return int32(len(c.ops)) }

// proposeExceptions offers to skip an optional addition, and to spend an addition from a pool.
func (c *counter) proposeExceptions(s *search, spendCost int32) {
	if c.ops[s.open[0].op()].optional {
		s.offer(c.skip(), 0)
	}
	if len(c.unknown) > 0 && c.unknown[0] < s.next {
		s.offer(-tierRecent, spendCost)
	}
}

// recent returns the last few additions with an unknown outcome that have been called.
func (c *counter) recent(s *search) []int32 {
	called, _ := slices.BinarySearch(c.unknown, s.next)
	return c.unknown[max(0, called-recentAdditions):called]
}

// repayment returns the largest available addition that makes up for part of a shortfall without
// exceeding it, or -1.
func (c *counter) repayment(s *search, shortfall int64) int32 {
	if shortfall == 0 {
		return -1
	}
	s.work += len(c.pools)
	best, rest := int32(-1), shortfall
	for k := range c.pools {
		if i := c.pools[k].available(s); i >= 0 {
			if left := shortfall - c.ops[i].Number; 0 <= left && left < rest || rest < left && left <= 0 {
				best, rest = i, left
			}
		}
	}
	return best
}

// staleness returns the cost of assuming that an addition takes effect long after its call.
func staleness(s *search, i int32) int32 { return ageCost * int32(bits.Len32(uint32(s.next-i)/32)) }

// rankCost grows with the logarithm of a position in the order of the returns.
func rankCost(rank int) int32 { return int32(bits.Len(uint((rank+1)*(rank+1)))) - 1 }

// fraction returns scale*part/whole, but at most scale.
func fraction(scale int32, part, whole int64) int32 {
	if part >= whole {
		return scale
	}
	high, low := bits.Mul64(uint64(scale), uint64(part))
	quotient, _ := bits.Div64(high, low, uint64(whole))
	return int32(quotient)
}

func (c *counter) take(s *search, i int32) bool {
	if i == c.skip() {
		s.open = slices.Delete(s.open, 0, 1)
		return true
	}
	if c.ops[i].Return == Never {
		s.record(c.class[i], 1)
	}
	s.value += c.ops[i].Number
	s.place(i)
	open := s.open[:0]
	for _, e := range s.open {
		if e.marked() && c.ops[e.op()].Number == s.value {
			s.place(e.op())
		} else if e.op() != i {
			open = append(open, e)
		}
	}
	s.open = open
	return true
}
