package txn

import (
	"iter"
	"math"
	"slices"
	"sort"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn/internal/order"
)

// constraint is a clause that every valid order satisfies and that the candidate violates. Its most
// promising literal comes first.
//
// A clause that otherSource has truncated is an exception: a valid order may violate it. See widen.
type constraint = iter.Seq[order.Literal]

// either returns the constraint that one of the literals holds, or that one of the transactions has
// not committed.
func (s *search) either(literals []order.Literal, txns ...int32) constraint {
	return func(yield func(order.Literal) bool) {
		for _, l := range literals {
			if !yield(l) {
				return
			}
		}
		s.yieldAborts(yield, txns...)
	}
}

// yieldAborts yields, for each of the transactions whose outcome is open, that it has not
// committed.
func (s *search) yieldAborts(yield func(order.Literal) bool, txns ...int32) bool {
	for _, t := range txns {
		if !s.txns[t].part && !yield(order.Flag(s.snapshot(t)).Not()) {
			return false
		}
	}
	return true
}

// writeBetween returns the literal that a write commits after one node and before another. after
// may be -1.
func (s *search) writeBetween(w, after, before int32) order.Literal {
	t := s.writes[w].txn
	parts := append(make([]order.Literal, 0, 3), order.Before(s.commit(t), before))
	if after >= 0 {
		parts = append(parts, order.Before(after, s.earliest(w)))
	}
	if !s.txns[t].part {
		parts = append(parts, order.Flag(s.snapshot(t)))
	}
	return s.And(parts...)
}

// comeFirst requires that the write that a read saw commits before the read.
func (s *search) comeFirst(r *read) constraint {
	return s.either([]order.Literal{s.writeBetween(r.from, -1, s.snapshot(r.txn))}, r.txn)
}

// notBetween requires that the write which replaced the value that a read saw comes either before
// the write of that value or after the read. It prefers the alternative that real time allows, and
// then the shorter move.
func (s *search) notBetween(r *read) constraint {
	reader := s.snapshot(r.txn)
	if r.from == initially {
		other := s.writes[s.state[r.key].write].txn
		return s.either([]order.Literal{order.Before(reader, s.commit(other))}, other, r.txn)
	}
	source, other := s.writes[r.from].txn, s.writes[s.overwrittenBy[r.from]].txn
	literals := []order.Literal{order.Before(reader, s.commit(other)), order.Before(s.earliest(s.overwrittenBy[r.from]), s.commit(source))}
	at := s.Position(s.commit(other))
	if s.mayPrecede(other, source) && (!s.mayPrecede(r.txn, other) || at-s.Position(s.commit(source)) < s.at-at) {
		slices.Reverse(literals)
	}
	return s.either(literals, other, r.txn)
}

// mayPrecede reports whether real time allows one transaction to come before another.
func (p *problem) mayPrecede(t, u int32) bool { return p.txns[t].call < p.txns[u].ret }

// sameVersion requires that a read whose version is not new has no write between itself and the
// node that reported the newest version.
func (s *search) sameVersion(r *read) constraint {
	k := &s.state[r.key]
	reporter, _ := s.txnAt(k.reporter)
	writer := s.writes[k.write].txn
	literals := []order.Literal{order.Before(s.snapshot(r.txn), s.commit(writer)), order.Before(s.commit(writer), k.reporter)}
	return s.either(literals, writer, reporter, r.txn)
}

// obstacle is a write, or a read of another version, that an ambiguous read cannot directly follow.
type obstacle struct {
	// node is where the obstacle takes effect, and after is the node that the source of a later
	// read must follow. Both are -1 for the initial state.
	node, after int32
	// version is the version of the write, or 0.
	version uint64
}

// obstacleOf returns a write, which may be initially, as an obstacle.
func (s *search) obstacleOf(w int32) obstacle {
	if w == initially {
		return obstacle{node: -1, after: -1}
	}
	return obstacle{s.commit(s.writes[w].txn), s.earliest(w), s.writes[w].version}
}

// otherSource requires that a write that agrees with an ambiguous read comes between an obstacle
// and the read, or that the read comes before the obstacle.
func (s *search) otherSource(r *read, o obstacle) constraint {
	reader, since, txns, early := s.snapshot(r.txn), int64(math.MinInt64), []int32{r.txn}, false
	if o.node >= 0 {
		t, _ := s.txnAt(o.node)
		since, txns = s.txns[t].call, []int32{t, r.txn}
		early = s.mayPrecede(r.txn, t) && s.agrees(r, s.state[r.key].previous)
	}
	return func(yield func(order.Literal) bool) {
		evade := func() bool { return o.node < 0 || yield(order.Before(reader, o.node)) }
		offer := func(writes iter.Seq[int32], most int) bool {
			for w := range writes {
				x := &s.writes[w]
				if !s.budget.Spend(1) || x.txn == r.txn || !s.agrees(r, w) || x.version != 0 && x.version < o.version {
					continue
				}
				most--
				if most < 0 {
					s.truncated[r.txn] = true
					break
				}
				if !yield(s.writeBetween(w, o.after, reader)) {
					return false
				}
			}
			return true
		}
		c, until := s.candidatesOf(r.key), s.txns[r.txn].ret
		_ = (!early || evade()) && offer(c.overlapping(since, until), math.MaxInt) && (early || evade()) && offer(c.pending(until), firstBreadth+s.breadth[r.txn]) &&
			s.yieldAborts(yield, txns...) && (s.timing != anyTime || offer(c.others(since, until), firstBreadth+s.breadth[r.txn]))
	}
}

// otherLength requires that more or fewer appends come before a read of a list, whose elements
// repeat.
func (s *search) otherLength(r *read, length int32) constraint {
	grow := length > s.state[r.key].length
	return s.otherAppends(r.key, r.txn, s.snapshot(r.txn), func(_ int32, before bool) (possible, likely bool) {
		return before != grow, false
	})
}

// otherOffset requires that other appends come before an append that does not fit the list.
func (s *search) otherOffset(w int32) constraint {
	x := &s.writes[w]
	wanted := s.lists[x.key].elements[s.state[x.key].length]
	return s.otherAppends(x.key, x.txn, s.commit(x.txn), func(other int32, before bool) (possible, likely bool) {
		return true, !before && s.writes[other].value == wanted
	})
}

// otherAppends requires that the set of transactions that append to a key before a node of t
// changes. helps reports which of the appends can make the difference, and which should be tried
// first. Nearer appends are tried before farther ones.
func (s *search) otherAppends(key, t, node int32, helps func(w int32, before bool) (possible, likely bool)) constraint {
	type option struct {
		write    int32
		before   bool
		distance int64
	}
	var options []option
	for _, w := range s.writesOf.of(key) {
		u, before := s.writes[w].txn, s.applied(w)
		if possible, likely := helps(w, before); possible && u != t && s.live(w) {
			distance := int64(max(s.Position(s.commit(u))-s.at, s.at-s.Position(s.commit(u))))
			if !likely {
				distance += math.MaxInt32
			}
			options = append(options, option{w, before, distance})
		}
	}
	s.budget.Spend(int64(4 * len(s.writesOf.of(key))))
	sort.SliceStable(options, func(i, j int) bool { return options[i].distance < options[j].distance })
	return func(yield func(order.Literal) bool) {
		for _, o := range options {
			u := s.writes[o.write].txn
			if o.before && !(yield(order.Before(node, s.commit(u))) && s.yieldAborts(yield, u)) ||
				!o.before && !yield(s.writeBetween(o.write, -1, node)) {
				return
			}
		}
		s.yieldAborts(yield, t)
	}
}

// candidates are the final writes of one key that may have committed, in the order of their calls.
type candidates struct {
	*problem
	acknowledged, unknown []int32
	// lastReturn[i] is the latest return in acknowledged[:i+1].
	lastReturn []int64
}

func (s *search) candidatesOf(key int32) *candidates {
	if c := s.candidates[key]; c != nil {
		return c
	}
	c, last := &candidates{problem: s.problem}, int64(0)
	for _, w := range s.writesOf.of(key) {
		switch t := s.txnOf(w); {
		case s.writes[w].next >= 0:
		case t.outcome == history.OK:
			last = max(last, t.ret)
			c.acknowledged, c.lastReturn = append(c.acknowledged, w), append(c.lastReturn, last)
		case t.outcome == history.Unknown:
			c.unknown = append(c.unknown, w)
		}
	}
	s.candidates[key] = c
	return c
}

// calledBefore returns the number of writes that were called before an event.
func (c *candidates) calledBefore(writes []int32, event int64) int {
	return sort.Search(len(writes), func(i int) bool { return c.txnOf(writes[i]).call >= event })
}

// overlapping returns the acknowledged writes that overlap an interval, the latest first.
func (c *candidates) overlapping(since, until int64) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for i := c.calledBefore(c.acknowledged, until) - 1; i >= 0 && c.lastReturn[i] > since; i-- {
			if w := c.acknowledged[i]; c.txnOf(w).ret > since && !yield(w) {
				return
			}
		}
	}
}

// pending returns the writes with an unknown outcome that were called before an event, the latest
// first.
func (c *candidates) pending(until int64) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for _, w := range slices.Backward(c.unknown[:c.calledBefore(c.unknown, until)]) {
			if !yield(w) {
				return
			}
		}
	}
}

// others returns the writes that overlapping and pending leave out, because real time excludes
// them.
func (c *candidates) others(since, until int64) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		n := c.calledBefore(c.acknowledged, until)
		for _, w := range slices.Backward(c.acknowledged[:n]) {
			if c.txnOf(w).ret <= since && !yield(w) {
				return
			}
		}
		for _, later := range [][]int32{c.acknowledged[n:], c.unknown[c.calledBefore(c.unknown, until):]} {
			for _, w := range later {
				if !yield(w) {
					return
				}
			}
		}
	}
}
