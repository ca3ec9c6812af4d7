package sweep

import "slices"

// signed is the model of a counter that has negative amounts. The order of the reads is then
// unknown, so a move takes a single addition. The search prefers additions that return early or
// that lead to the value of an open read, and avoids states from which a read is hard to reach.
type signed struct {
	*counter
	// called and end are the results of counter.acknowledged.
	called []reach
	end    []int32
	// targets holds the values of the open reads.
	targets []int64
}

func newSigned(c *counter) *signed {
	m := &signed{counter: c}
	m.called, m.end = c.acknowledged()
	return m
}

const (
	signedRankCost  = 19
	signedSpendCost = 150
	// signedMissCost is the cost of a value that no open read returned.
	signedMissCost = 30
	// signedLookahead is the number of operations after the open ones whose reads count for doubt.
	signedLookahead = 12
)

func (m *signed) propose(s *search, tier int32) {
	m.targets = m.targets[:0]
	for _, e := range s.open {
		if e.marked() {
			m.targets = append(m.targets, m.ops[e.op()].Number)
		}
	}
	base := signedSpendCost + 30*(s.attempt%4)
	switch {
	case tier == tierAcknowledged:
		m.proposeAcknowledged(s)
		m.proposeExceptions(s, base)
		if i := m.repayment(s, m.shortfall(s)); i >= 0 {
			s.offer(i, repaymentCost)
		}
	case tier == tierRecent && len(m.pools) <= fewAmounts:
		for k := range m.pools {
			if called := m.pools[k].called(s); len(called) > 0 {
				m.offer(s, m.pools[k].available(s), base+min(matchingCost, staleness(s, called[len(called)-1])))
			}
		}
	case tier == tierRecent:
		for _, i := range m.recent(s) {
			m.offer(s, m.pools[m.class[i]].available(s), base+staleness(s, i))
		}
		s.offer(-tierMatching, base+matchingCost)
	case tier == tierMatching:
		for _, target := range m.targets {
			if k, ok := m.poolOf[target-s.value]; ok {
				m.offer(s, m.pools[k].available(s), base+matchingCost)
			}
		}
		s.offer(-tierAny, base+anyCost)
	default:
		s.work += len(m.pools)
		for k := range m.pools {
			m.offer(s, m.pools[k].available(s), base+anyCost)
		}
	}
}

// proposeAcknowledged offers the first open addition of each class.
func (m *signed) proposeAcknowledged(s *search) {
	m.round++
	rank := 0
	for _, e := range s.open {
		if i := e.op(); !e.marked() && m.seen[m.class[i]] != m.round {
			// An addition that has only just been called is unlikely to come next.
			youth := max(0, 4-rankCost(int(s.next-i)/2)/2)
			m.offer(s, i, signedRankCost*rankCost(rank)+6*youth)
			m.seen[m.class[i]], rank = m.round, rank+1
		}
	}
}

// offer offers the addition i, unless i is -1. It is cheapest if it serves a read that returns
// soon.
func (m *signed) offer(s *search, i, cost int32) {
	if i < 0 {
		return
	}
	s.work += len(m.targets)
	amount := m.ops[i].Number
	switch at := slices.Index(m.targets, s.value+amount); {
	case at >= 0:
		cost += min(signedMissCost, 3*rankCost(at))
	case len(m.targets) == 0:
		cost += signedMissCost / 3
	case (m.targets[0] > s.value) == (amount > 0):
		cost += signedMissCost
	default:
		cost += signedMissCost + 5
	}
	s.offer(i, cost)
}

// shortfall returns how far the next read is beyond the reach of the acknowledged additions, plus a
// margin. It is 0 if other reads are open, since the mistake may then lie in the order of the
// reads.
func (m *signed) shortfall(s *search) int64 {
	if len(m.targets) != 1 {
		return 0
	}
	var r reach
	for _, e := range s.open {
		if e.marked() {
			r = r.plus(m.called[m.end[e.op()]].minus(m.called[s.next]))
		} else {
			r = r.plus(reachOf(m.ops[e.op()].Number))
		}
	}
	if distance := m.targets[0] - s.value; distance < r.down || distance > r.up {
		return distance - (r.up+r.down)/2
	}
	return 0
}

// doubt is high if a read is near the edge of the values that the acknowledged additions can still
// reach in time, and higher if the read is beyond that edge. An addition with an unknown outcome
// can move the edge, so the edge counts for less if such an addition is likely.
func (m *signed) doubt(s *search) int32 {
	edgeCost, beyondCost, reserveBonus := int32(74), int32(2000), int32(15)
	if recent := m.recent(s); len(recent) > 0 && (s.attempt%2 == 1 || s.next-recent[len(recent)-1] < 1024) {
		edgeCost, beyondCost, reserveBonus = 6, 180, 2
	}
	var doubt, beyond int32
	// With the additions in ops[:end] that have not been taken, the counter can move by
	// m.called[end] minus taken.
	value, taken := s.value, m.called[s.next]
	weigh := func(read int32) {
		r := m.called[m.end[read]].minus(taken)
		if distance := m.ops[read].Number - value; distance < r.down || distance > r.up {
			beyond = beyondCost
		} else if r.up > r.down {
			x := fraction(32, distance-r.down, r.up-r.down) - 16
			doubt += edgeCost * x * x * x * x >> 16
		}
	}
	for _, e := range s.open {
		if !e.marked() {
			taken, doubt = taken.minus(reachOf(m.ops[e.op()].Number)), doubt-reserveBonus
		}
	}
	for _, e := range s.open {
		if e.marked() {
			weigh(e.op())
		}
	}
	open := s.open
	for i := s.next; i < min(s.next+signedLookahead, int32(len(m.ops))); i++ {
		if !m.ops[i].Read || m.ops[i].Return == Never {
			continue
		}
		for ; len(open) > 0 && m.ops[open[0].op()].Return < m.ops[i].Call; open = open[1:] {
			if o := &m.ops[open[0].op()]; !o.Read && !o.optional {
				value, taken = value+o.Number, taken.plus(reachOf(o.Number))
			}
		}
		weigh(i)
	}
	s.work += 2 * (len(s.open) + signedLookahead)
	return doubt + beyond
}

func (m *signed) reconsider(*search) {}
func (m *signed) regrets() bool      { return false }
