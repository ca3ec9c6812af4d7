package sweep

import (
	"cmp"
	"math"
	"slices"
)

// growing is the model of a counter whose amounts are all positive. The reads then take effect in
// the order of their values, and the additions between two reads must fill the gap exactly. Their
// order within the gap does not matter, so a move either takes the addition that returns first, or
// leaves it for a later gap and fills the whole gap with a subset of the other open additions.
//
// The id of a move that takes a subset is firstSubset plus its position in search.subsets.
type growing struct {
	*counter
	// lowest[i] is the lowest value that a read in ops[i:] returned.
	lowest []int64
	// timeline holds the returns of the additions and the calls of the reads. position[i] is the
	// first event that is not earlier than the call of ops[i].
	timeline []event
	position []int32
	// room[k] is the most that the reads in timeline[k:] leave for additions from the pools.
	room []int64
	// need[i] is the least that the read ops[i] needs from the pools.
	need []int64
	// mean is the mean of the amounts.
	mean   int64
	filler filler
	// After a failure, the search tries to spend at most allowance before it opens ops[until]. It
	// restarts at a point at which it had spent at most restart. If until is 0, there is no limit.
	allowance, restart int64
	until              int32
}

type event struct {
	time, number int64
	op           int32
	read         bool
}

func newGrowing(c *counter) *growing {
	n := len(c.ops)
	g := &growing{counter: c, lowest: make([]int64, n+1), position: make([]int32, n+1), timeline: make([]event, 0, n)}
	g.filler.last = make([]int32, len(c.seen))
	g.lowest[n] = math.MaxInt64
	var total, additions int64
	for i := n - 1; i >= 0; i-- {
		g.lowest[i] = g.lowest[i+1]
		if o := &c.ops[i]; !o.Read {
			total, additions = total+o.Number, additions+1
		} else if o.Return != Never {
			g.lowest[i] = min(g.lowest[i], o.Number)
		}
	}
	g.mean = 1 + total/(additions+1)
	g.buildTimeline()
	called, end := c.acknowledged()
	g.need = make([]int64, n)
	for i := range c.ops {
		g.need[i] = c.ops[i].Number - c.start - called[end[i]].up
	}
	g.room = slices.Repeat([]int64{math.MaxInt64}, len(g.timeline)+1)
	acknowledged := c.start
	for k, e := range g.timeline {
		if e.read {
			g.room[k] = e.number - acknowledged
		} else {
			acknowledged += e.number
		}
	}
	for k := len(g.timeline) - 1; k >= 0; k-- {
		g.room[k] = min(g.room[k], g.room[k+1])
	}
	return g
}

func (g *growing) buildTimeline() {
	var returns []event
	for i := range g.ops {
		if o := &g.ops[i]; !o.Read && o.Return != Never && !o.optional {
			returns = append(returns, event{o.Return, o.Number, int32(i), false})
		}
	}
	slices.SortFunc(returns, func(a, b event) int { return cmp.Compare(a.time, b.time) })
	for i := range g.ops {
		o := &g.ops[i]
		for ; len(returns) > 0 && returns[0].time < o.Call; returns = returns[1:] {
			g.timeline = append(g.timeline, returns[0])
		}
		g.position[i] = int32(len(g.timeline))
		if o.Read && o.Return != Never {
			g.timeline = append(g.timeline, event{o.Call, o.Number, int32(i), true})
		}
	}
	g.position[len(g.ops)] = int32(len(g.timeline))
}

const (
	growingRankCost  = 9
	growingSpendCost = 250
	// growingMissCost is the cost of a move that does not fill the gap.
	growingMissCost = 25
	// subsetsCost is the cost of each further tier of subsets.
	subsetsCost = 54
	// growingLookahead is the number of events that a move is checked against.
	growingLookahead = 16
)

func (g *growing) firstSubset() int32 { return g.skip() + 1 }

// gap returns the distance to the lowest value of a read that has not taken effect, and whether an
// open read has that value.
func (g *growing) gap(s *search) (gap int64, open bool) {
	value := g.lowest[s.next]
	for _, e := range s.open {
		if e.marked() && g.ops[e.op()].Number <= value {
			value, open = g.ops[e.op()].Number, true
		}
	}
	if value == math.MaxInt64 && s.value < 0 {
		return value, open // no read follows, and the difference would overflow
	}
	return value - s.value, open
}

func (g *growing) propose(s *search, tier int32) {
	gap, open := g.gap(s)
	offer := func(i, cost int32) {
		if i < 0 || g.ops[i].Number > gap {
			return
		}
		if g.ops[i].Number < gap {
			cost += growingMissCost
		}
		s.offer(i, cost+g.risk(s, i))
	}
	base := growingSpendCost + 220*(s.attempt%4)
	switch {
	case gap < 0:
	case tier == tierAcknowledged:
		if !s.open[0].marked() {
			offer(s.open[0].op(), 0)
		}
		if open {
			g.proposeSubsets(s, gap, 0)
		}
		g.proposeExceptions(s, base)
		if i := g.repayment(s, min(gap, g.shortfall(s))); i >= 0 && (s.next > g.until || g.spent+g.ops[i].Number <= g.allowance) {
			s.offer(i, repaymentCost)
		}
	case tier == tierRecent && len(g.pools) <= fewAmounts:
		for k := range g.pools {
			// The last additions of an amount are saved for a gap that nothing else fills.
			p := &g.pools[k]
			offer(p.available(s), base+200/max(1, int32(len(p.called(s)))-p.spent))
		}
	case tier == tierRecent:
		for _, i := range g.recent(s) {
			offer(g.pools[g.class[i]].available(s), base+staleness(s, i))
		}
		s.offer(-tierMatching, base+matchingCost)
	case tier == tierMatching:
		if open {
			g.proposeMatching(s, gap, base+matchingCost)
		}
		s.offer(-tierAny, base+anyCost)
	case tier == tierAny:
		s.work += len(g.pools)
		for k := range g.pools {
			offer(g.pools[k].available(s), base+anyCost)
		}
	default:
		g.proposeSubsets(s, gap, tier-tierSubsets+1)
	}
}

// shortfall returns how much more the open reads need from the pools. If there is plenty of room,
// it includes a margin, because a gap is easier to fill if some additions can be left out.
func (g *growing) shortfall(s *search) int64 {
	need := int64(math.MinInt64)
	for _, e := range s.open {
		if e.marked() {
			need = max(need, g.need[e.op()])
		}
	}
	if need == math.MinInt64 {
		return 0
	}
	if third := g.room[g.position[s.next]]/3 - need/3; third/4 > g.mean {
		need += 4 * g.mean
	}
	return max(need, g.spent) - g.spent
}

// risk returns the extra cost of an addition from a pool, which grows with its amount. Spending too
// little can be corrected later. Spending too much cannot, and may only be noticed much later.
func (g *growing) risk(s *search, i int32) int32 {
	switch o := &g.ops[i]; {
	case o.Return != Never:
		return 0
	case s.next <= g.until && g.spent+o.Number > g.allowance:
		return 2000
	default:
		return fraction(40, o.Number, g.room[g.position[s.next]]-g.spent) + fraction(400, o.Number, min(g.mean, math.MaxInt64/4)*4)
	}
}

// reconsider assumes in two attempts out of three that the failure came from spending too much.
func (g *growing) reconsider(s *search) {
	g.until = 0
	if g.spent > 0 && s.attempt%3 != 0 {
		margin := min(g.mean, g.spent/int64(s.attempt)) * int64(s.attempt-1)
		g.until, g.allowance = s.next+32, g.spent-1-margin/8
		g.restart = g.allowance - margin
	}
}

func (g *growing) regrets() bool { return g.until > 0 && g.spent > g.restart }

func (g *growing) doubt(*search) int32 { return 0 }

// candidates gives the filler the open additions that may fill a gap if the first open operation
// stays open. An addition of the same class as that operation would be a worse choice.
func (g *growing) candidates(s *search, gap int64) {
	g.filler.items = g.filler.items[:0]
	first := s.open[0]
	for _, e := range s.open[1:] {
		if i := e.op(); !e.marked() && g.ops[i].Number <= gap && (first.marked() || g.class[i] != g.class[first.op()]) {
			g.filler.add(i, g.class[i], g.ops[i].Number)
		}
	}
}

// proposeSubsets offers subsets that fill a gap. If it runs out of effort, it offers the next
// level.
func (g *growing) proposeSubsets(s *search, gap int64, level int32) {
	g.candidates(s, gap)
	if !g.filler.exact(s, gap, level, func(chosen []int32) { g.offerSubset(s, chosen, -1, level*subsetsCost) }) {
		s.offer(-(tierSubsets + level), (level+1)*subsetsCost)
	}
}

// proposeMatching offers subsets that fill a gap together with one addition from a pool.
func (g *growing) proposeMatching(s *search, gap int64, cost int32) {
	g.candidates(s, gap)
	g.filler.partial(s, gap, func(chosen []int32, rest int64) {
		if k, ok := g.poolOf[rest]; ok {
			if i := g.pools[k].available(s); i >= 0 {
				g.offerSubset(s, chosen, i, cost+g.risk(s, i))
			}
		}
	})
}

// offerSubset offers the chosen items of the filler, and the addition extra unless that is -1.
func (g *growing) offerSubset(s *search, chosen []int32, extra, cost int32) {
	id := g.firstSubset() + int32(len(s.subsets))
	for k, at := range chosen {
		s.subsets = append(s.subsets, g.filler.items[at].op)
		cost += growingRankCost * (rankCost(int(at)-k+1) + int32(min(k, 1)))
	}
	s.subsets = append(s.subsets, extra, -1)
	s.offer(id, cost)
}

func (g *growing) take(s *search, id int32) bool {
	if id < g.firstSubset() {
		g.counter.take(s, id)
		return !g.overshoots(s)
	}
	for at := id - g.firstSubset(); s.subsets[at] >= 0; at++ {
		s.work += len(s.open)
		g.counter.take(s, s.subsets[at])
	}
	return !g.overshoots(s)
}

// overshoots reports whether the additions that return before a later read is called take the
// counter beyond the value of that read.
func (g *growing) overshoots(s *search) bool {
	from := g.position[s.next]
	if g.spent > g.room[from] {
		return true
	}
	s.work += growingLookahead
	value, open := s.value, s.open
	for _, e := range g.timeline[from:min(int(from)+growingLookahead, len(g.timeline))] {
		if !e.read {
			if e.op >= s.next {
				value += e.number
			}
			continue
		}
		for ; len(open) > 0 && g.ops[open[0].op()].Return < e.time; open = open[1:] {
			if o := &g.ops[open[0].op()]; !o.Read && !o.optional {
				value += o.Number
			}
		}
		if value > e.number {
			return true
		}
	}
	return false
}
