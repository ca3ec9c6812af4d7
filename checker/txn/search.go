package txn

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn/internal/order"
)

// search looks for an order of the transactions that explains all reads at one level. It replays
// the solver's candidate, passes the first violated constraint to the solver, and resumes the
// replay at the first position that the solver has changed.
//
// At snapshot isolation each transaction has two nodes, its snapshot and its commit. At the other
// levels these are the same node. The flag of a snapshot node says that a transaction with an
// unknown outcome has committed.
type search struct {
	*resolver
	*order.Solver
	level  level
	timing timing
	budget *budget.Budget

	// at is the position up to which the candidate has been replayed.
	at int32
	// state has the state of each key at that position, and undo the earlier states.
	state []keyState
	undo  []change
	// overwrittenBy has the write that replaced each write in the replay.
	overwrittenBy []int32
	// foundBy has the write that each blind delete finds in its snapshot.
	foundBy map[int32]int32
	// candidates has an index of the writes of each key that had an ambiguous read.
	candidates map[int32]*candidates
	// breadth has, for some transactions, how many more unlikely writes than firstBreadth their
	// reads consider. truncated has the transactions for which that limit has left out a write.
	breadth   map[int32]int
	truncated map[int32]bool
}

// timing says how far a search respects real time.
type timing uint8

const (
	// realTime keeps each transaction between its call and its return.
	realTime timing = iota
	// staleReads also allows read-only transactions to take effect before their calls.
	staleReads
	// anyTime ignores real time.
	anyTime
)

// timings returns the searches that are tried for a level. Only the last one can refute the level.
// Most stores respect real time more than their level requires, and a search that assumes so has
// far fewer orders to consider.
func (l level) timings() []timing {
	switch l {
	case strictSerializable:
		return []timing{realTime}
	case serializable, snapshotIsolation:
		return []timing{realTime, staleReads, anyTime}
	}
	return []timing{anyTime}
}

// mayBeStale reports whether the search allows a transaction to take effect before its call.
func (s *search) mayBeStale(t int32) bool {
	return s.timing == anyTime || s.timing == staleReads && s.txns[t].writes == s.writesEnd(t)
}

// newSearch returns nil if the facts have a cycle that the level forbids.
func newSearch(r *resolver, g *graph, l level, t timing, b *budget.Budget) *search {
	s := &search{resolver: r, level: l, timing: t, budget: b}
	nodes := len(g.first)
	if l == snapshotIsolation {
		nodes *= 2
	}
	if s.Solver = order.New(nodes, s.successors(g), s.preferred(), b); s.Solver == nil {
		return nil
	}
	s.foundBy, s.candidates, s.breadth, s.truncated = map[int32]int32{}, map[int32]*candidates{}, map[int32]int{}, map[int32]bool{}
	s.state = slices.Repeat([]keyState{{write: initially, previous: initially}}, len(r.keys))
	s.undo, s.overwrittenBy = make([]change, 0, len(r.writes)), make([]int32, len(r.writes))
	return s
}

// snapshot returns the node at which a transaction reads.
func (s *search) snapshot(t int32) int32 {
	if s.level == snapshotIsolation {
		return 2 * t
	}
	return t
}

// commit returns the node at which a transaction writes.
func (s *search) commit(t int32) int32 {
	if s.level == snapshotIsolation {
		return 2*t + 1
	}
	return t
}

// txnAt returns the node of the facts that a node belongs to, and whether that is a transaction.
func (s *search) txnAt(node int32) (t int32, ok bool) {
	if s.level == snapshotIsolation {
		node /= 2
	}
	return node, int(node) < len(s.txns)
}

// committed reports whether a transaction has committed in the candidate.
func (s *search) committed(t int32) bool {
	return s.txns[t].part || s.txns[t].outcome == history.Unknown && s.Holds(order.Flag(s.snapshot(t)))
}

// successors returns the facts that the search must respect. At snapshot isolation, an
// anti-dependency leads from a snapshot to a commit, and any other fact from a commit to a
// snapshot. A junction has a node for each of the two kinds.
func (s *search) successors(g *graph) order.Successors {
	return func(list []int32, node int32) []int32 {
		from, isTxn := s.txnAt(node)
		if isTxn && node != s.commit(from) {
			list = append(list, s.commit(from))
		}
		for e, cursor, more := g.successor(from, start); more; e, cursor, more = g.successor(from, cursor) {
			switch {
			case !s.applies(g, from, e):
			case e.fact == through:
				list = append(list, s.snapshot(e.to)+node-s.snapshot(from))
			case e.fact&rw != 0 && node == s.snapshot(from):
				list = append(list, s.commit(e.to))
			case e.fact&rw == 0 && node == s.commit(from):
				list = append(list, s.snapshot(e.to))
			}
		}
		return list
	}
}

// applies reports whether an edge from a node constrains this search.
func (s *search) applies(g *graph, node int32, e edge) bool {
	facts := s.level.widest().facts
	switch {
	case s.timing == realTime:
		facts |= rt
	case e.fact == rt:
		return s.timing == staleReads
	case node >= g.transactions && node < g.transactions+g.times && e.to < g.transactions:
		return !s.mayBeStale(e.to)
	}
	return e.fact.allowed(facts)
}

// preferred returns the commits in the order of their returns, which is close to the real order
// even if the level does not guarantee that. A transaction with an unknown outcome waits at its
// call, unless a read has seen it and so determines its place.
func (s *search) preferred() []int32 {
	type event struct {
		at   int64
		node int32
	}
	events := make([]event, 0, len(s.txns))
	for t := range int32(len(s.txns)) {
		if x := &s.txns[t]; x.outcome == history.OK {
			events = append(events, event{x.ret, s.commit(t)})
		} else if !x.part {
			events = append(events, event{x.call, s.commit(t)})
		}
	}
	slices.SortFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	nodes := make([]int32, len(events))
	for i, e := range events {
		nodes[i] = e.node
	}
	return nodes
}

// run reports whether it has found an order. Otherwise the solver has refuted the constraints, or
// the budget is exhausted. reached is called with the number of transactions whose share of the
// order has been replayed.
func (s *search) run(reached func(txns int)) bool {
	repaired := false
	for n := int32(len(s.Nodes())); s.at < n; {
		if !s.budget.Spend(1) {
			return false
		}
		violated := s.replay()
		if violated == nil {
			s.at++
			if s.at%1024 == 0 {
				reached(int(int64(s.at) * int64(len(s.txns)) / int64(n)))
			}
			continue
		}
		if !s.Satisfy(s.Nodes()[s.at], violated) && !s.widen() {
			return false
		}
		repaired = true
		s.rewind(min(s.at, s.Changed()))
	}
	if !s.verify(repaired) {
		panic("txn: SER-2: the order that was found does not explain the history")
	}
	return true
}

// firstBreadth is the number of unlikely writes that an ambiguous read considers at first. Any
// earlier write with an unknown outcome could explain such a read, and trying all of them before a
// nearby choice is revised takes exponential time.
const firstBreadth = 2

// widen deals with a contradiction that may be due to truncated constraints: the reads that it
// concerns consider more writes from now on. It reports whether there were such reads.
func (s *search) widen() (widened bool) {
	if !s.Refuted() {
		return false
	}
	for _, t := range s.core() {
		if s.truncated[t] {
			s.breadth[t], widened = 2*(firstBreadth+s.breadth[t]), true
		}
	}
	if widened {
		s.Forget()
		clear(s.truncated)
	}
	return widened
}

// verify checks the order against real time if the level requires that. If the order was repaired,
// it is replayed once more from the beginning.
func (s *search) verify(repaired bool) bool {
	if repaired {
		for s.rewind(0); int(s.at) < len(s.Nodes()); s.at++ {
			if s.replay() != nil {
				return false
			}
		}
	}
	lastCall := int64(0)
	for _, node := range s.Nodes() {
		if t, ok := s.txnAt(node); ok && s.level == strictSerializable && s.committed(t) {
			lastCall = max(lastCall, s.txns[t].call)
			if s.txns[t].ret < lastCall {
				return false
			}
		}
	}
	return true
}

// core returns the transactions whose constraints contradict each other, in the order of their
// calls.
func (s *search) core() []int32 {
	var txns []int32
	for _, node := range s.Core() {
		t, _ := s.txnAt(node)
		txns = append(txns, t)
	}
	return slices.Compact(txns)
}
