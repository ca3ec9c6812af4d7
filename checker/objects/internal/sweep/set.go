package sweep

import (
	"cmp"
	"maps"
	"slices"
)

var setKind = &kind{newModel: newSet, replay: replaySet, hasElements: true}

func replaySet(ops []Op, order []int32) bool {
	m := newMembers(ops, nil)
	for _, i := range order {
		switch o := &ops[i]; {
		case !o.Read:
			m.put(o.Element, o.Present)
		case o.Element == All && !m.equal(o.Members), o.Element != All && m.has(o.Element) != o.Present:
			return false
		}
	}
	return true
}

// members is a set of elements that can be listed in time proportional to its size.
type members struct {
	list []int32
	// at holds the position of each element in the list plus one, or 0.
	at []int32
}

// newMembers returns a set with room for all elements of the operations.
func newMembers(ops []Op, initial []int32) members {
	highest := All
	if len(initial) > 0 {
		highest = initial[len(initial)-1]
	}
	for i := range ops {
		highest = max(highest, ops[i].Element)
		if n := len(ops[i].Members); n > 0 {
			highest = max(highest, ops[i].Members[n-1])
		}
	}
	m := members{at: make([]int32, highest+1)}
	for _, v := range initial {
		m.put(v, true)
	}
	return m
}

func (m *members) has(v int32) bool { return m.at[v] != 0 }

func (m *members) put(v int32, present bool) {
	switch {
	case m.has(v) == present:
	case present:
		m.list = append(m.list, v)
		m.at[v] = int32(len(m.list))
	default:
		last := m.list[len(m.list)-1]
		m.list[m.at[v]-1], m.at[last] = last, m.at[v]
		m.list, m.at[v] = m.list[:len(m.list)-1], 0
	}
}

func (m *members) equal(elements []int32) bool {
	return len(elements) == len(m.list) && !slices.ContainsFunc(elements, func(v int32) bool { return !m.has(v) })
}

// set is the model of a set. An update needs no move of its own if it can take effect without
// changing anything. It is then marked, and stays open until it returns, because the search may
// still need it to change its element. Elements are changed as late as possible: when an operation
// on the element is about to return, or for a read of all members.
//
// A move is the index of a read of all members, or one of the moves for the first open operation.
// The trail has a key for each element, followed by a key for each pool.
type set struct {
	ops []Op
	members
	// hashes holds the hash of the result of each read of all members.
	hashes []int64
	// updates lists the inserts and the removals of each element.
	updates map[update]*updates
	pools   []*updates
	differ  []int32
	// blame counts for each element the dead ends that it has caused since the best state of the
	// search reached blameFrom operations.
	blame     map[int32]int
	blameFrom int32
}

// update identifies the inserts or the removals of an element.
type update int32

func updateOf(v int32, present bool) update {
	if present {
		return update(2*v + 1)
	}
	return update(2 * v)
}

// updates holds equal updates in the order of their calls.
type updates struct {
	all     []int32
	unknown pool
	key     int32
}

const (
	// needlessFlipCost is the cost of changing an element although no operation has to see it yet.
	needlessFlipCost = 20
	// earlyReadCost is the cost of linearizing a read of all members before it is about to return.
	earlyReadCost = 40
)

func newSet(p *problem) model {
	m := &set{ops: p.ops, members: newMembers(p.ops, p.start.Members), hashes: make([]int64, len(p.ops)), updates: map[update]*updates{}, blame: map[int32]int{}}
	for i := range p.ops {
		o := &p.ops[i]
		if o.Read {
			m.hashes[i] = hashElements(o.Members...)
			continue
		}
		u := m.updates[updateOf(o.Element, o.Present)]
		if u == nil {
			u = &updates{}
			m.updates[updateOf(o.Element, o.Present)] = u
		}
		u.all = append(u.all, int32(i))
		if o.Return == Never {
			if u.unknown.ops == nil {
				u.key, m.pools = int32(len(m.at)+len(m.pools)), append(m.pools, u)
			}
			u.unknown.ops = append(u.unknown.ops, int32(i))
		}
	}
	return m
}

func hashElements(elements ...int32) (hash int64) {
	for _, v := range elements {
		hash ^= int64(mix(uint64(v)))
	}
	return hash
}

func (m *set) initial() int64 { return hashElements(m.list...) }

func (m *set) change(key, delta int32) {
	if int(key) < len(m.at) {
		m.put(key, delta > 0)
	} else {
		m.pools[int(key)-len(m.at)].unknown.spent += delta
	}
}

// matches reports whether an operation agrees with the current members.
func (m *set) matches(s *search, i int32) bool {
	o := &m.ops[i]
	if o.Element != All {
		return m.has(o.Element) == o.Present
	}
	return m.hashes[i] == s.value && m.equal(o.Members)
}

func (m *set) admit(s *search, i int32) {
	matches := m.matches(s, i)
	if matches {
		s.place(i)
	}
	if o := &m.ops[i]; !matches || !o.Read {
		s.insert(i, matches || o.optional)
	}
}

// flipFirst returns the move that changes the element of the first open operation.
func (m *set) flipFirst() int32 { return int32(len(m.ops)) }

// dropFirst returns the move that lets the first open operation, a marked update, return.
func (m *set) dropFirst() int32 { return int32(len(m.ops)) + 1 }

// tierReads holds the moves that linearize a read of all members earlier than necessary.
const tierReads = 1

func (m *set) propose(s *search, tier int32) {
	if tier == tierReads {
		for k, e := range s.open[1:] {
			if m.ops[e.op()].Element == All {
				s.offer(e.op(), earlyReadCost+2*int32(k))
			}
		}
		return
	}
	first := s.open[0]
	switch o := &m.ops[first.op()]; {
	case o.Element == All:
		s.offer(first.op(), 0)
	case !first.marked():
		s.offer(m.flipFirst(), 0)
	case m.has(o.Element) != o.Present:
		s.offer(m.dropFirst(), 0)
		s.offer(m.flipFirst(), needlessFlipCost)
	default:
		s.offer(m.dropFirst(), 0)
		// The update could restore the element after another operation has seen it changed.
		if slices.ContainsFunc(s.open, func(e entry) bool { return !e.marked() && m.ops[e.op()].Element == o.Element }) {
			s.offer(m.flipFirst(), needlessFlipCost)
		}
	}
	if slices.ContainsFunc(s.open[1:], func(e entry) bool { return m.ops[e.op()].Element == All }) {
		s.offer(-tierReads, earlyReadCost)
	}
}

func (m *set) take(s *search, id int32) bool {
	m.differ = m.differ[:0]
	switch id {
	case m.dropFirst():
		s.open = slices.Delete(s.open, 0, 1)
		return true
	case m.flipFirst():
		m.differ = append(m.differ, m.ops[s.open[0].op()].Element)
	default:
		m.compare(s, m.ops[id].Members)
	}
	if best := s.nodes[s.best].done(); best != m.blameFrom {
		m.blameFrom = best
		clear(m.blame)
	}
	// Only dead ends at the front of the search are likely to be the reason why it is stuck.
	alive, front := true, s.done() >= m.blameFrom-2
	for _, v := range m.differ {
		if !m.flip(s, v) {
			alive = false
			if !front {
				return false
			}
			m.blame[v]++
		}
	}
	if !alive {
		return false
	}
	at := slices.IndexFunc(m.differ, func(v int32) bool { return m.strands(s, v) })
	if at >= 0 && front {
		m.blame[m.differ[at]]++
	}
	return at < 0
}

// suspects returns the elements that have caused dead ends, starting with the most frequent.
func (m *set) suspects() []int32 {
	return slices.SortedFunc(maps.Keys(m.blame), func(a, b int32) int { return cmp.Or(m.blame[b]-m.blame[a], int(a-b)) })
}

// compare collects the elements in which the result of a read differs from the current members.
func (m *set) compare(s *search, result []int32) {
	s.work += len(result)
	for _, v := range result {
		if !m.has(v) {
			m.differ = append(m.differ, v)
		}
	}
	extra := len(m.list) - (len(result) - len(m.differ))
	for k := 0; extra > 0; k++ {
		s.work += 4
		if _, found := slices.BinarySearch(result, m.list[k]); !found {
			m.differ = append(m.differ, m.list[k])
			extra--
		}
	}
	slices.Sort(m.differ)
}

// openUpdate returns the position of the first open update that would change an element, or -1.
func (m *set) openUpdate(s *search, v int32) int {
	return slices.IndexFunc(s.open, func(e entry) bool {
		o := &m.ops[e.op()]
		return o.Element == v && !o.Read && o.Present != m.has(v)
	})
}

// flip changes an element with the update that returns first, and linearizes the operations that
// match afterwards. It returns false if no update is available.
func (m *set) flip(s *search, v int32) bool {
	s.work += 2 * len(s.open)
	present := !m.has(v)
	if at := m.openUpdate(s, v); at >= 0 {
		s.place(s.open[at].op())
		s.open = slices.Delete(s.open, at, at+1)
	} else if u := m.updates[updateOf(v, present)]; u != nil && u.unknown.available(s) >= 0 {
		s.place(u.unknown.available(s))
		s.record(u.key, 1)
	} else {
		return false
	}
	if present {
		s.record(v, 1)
	} else {
		s.record(v, -1)
	}
	s.value ^= hashElements(v)
	open := s.open[:0]
	for _, e := range s.open {
		if o := &m.ops[e.op()]; !e.marked() && (o.Element == v || o.Element == All) && m.matches(s, e.op()) {
			s.place(e.op())
			e |= 1
			if o.Read {
				continue
			}
		}
		open = append(open, e)
	}
	s.open = open
	return true
}

// strands reports whether an open read of all members disagrees about an element, and no update
// can change the element before the read returns.
func (m *set) strands(s *search, v int32) bool {
	s.work += 2 * len(s.open)
	at := slices.IndexFunc(s.open, func(e entry) bool {
		o := &m.ops[e.op()]
		if o.Element != All {
			return false
		}
		_, found := slices.BinarySearch(o.Members, v)
		return found != m.has(v)
	})
	if at < 0 || m.openUpdate(s, v) >= 0 {
		return false
	}
	u := m.updates[updateOf(v, !m.has(v))]
	if u == nil {
		return true
	}
	later, _ := slices.BinarySearch(u.all, s.next)
	return u.unknown.available(s) < 0 && (later == len(u.all) || m.ops[u.all[later]].Call > m.ops[s.open[at].op()].Return)
}

func (m *set) doubt(*search) int32 { return 0 }
func (m *set) reconsider(*search)  {}
func (m *set) regrets() bool       { return false }
