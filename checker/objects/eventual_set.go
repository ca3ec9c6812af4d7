package objects

import "slices"

// eventualSet checks that no read has an element before its insert was called, and that the final
// reads reflect the acknowledged updates: for each element, a final read must show the effect of an
// update that no acknowledged update of the opposite kind follows in real time. An insert with an
// unknown outcome counts as acknowledged once an ordinary read has seen its element. Final reads
// must agree on an element unless one of its updates has an unknown outcome, and so may take effect
// late.
func eventualSet(c *checking, h *setHistory, finals *finalReads) decision {
	s := &setConvergence{
		setHistory: h, finals: finals, elements: make([]convergedElement, len(h.elements)),
		updates: h.operationsByElement(func(o *Operation) bool { return !observes(o.Action) }),
	}
	final := s.separateReads()
	for _, i := range final {
		if !s.checkRead(c, i) {
			break
		}
	}
	d := joinViolations(h.unexpected(),
		s.lost.violation("lost (inserted, but missing from a final read)"),
		s.revived.violation("removed, but still in a final read"),
		s.diverged.violation("in only some of the final reads"))
	switch {
	case d.core != nil:
		return d
	case c.budget.Err() != nil:
		return decision{undecided: true}
	case !s.covered(final):
		return c.lacksFinalRead()
	}
	return decision{}
}

// setConvergence compares the final reads of a set with its updates.
type setConvergence struct {
	*setHistory
	finals   *finalReads
	elements []convergedElement
	// updates holds the indexes of the inserts and removals of each element.
	updates                 [][]int32
	lost, revived, diverged setAnomaly
}

type convergedElement struct {
	// seen returned first of the ordinary reads that found the element.
	seen *Operation
	// settled is the first settled final read of the element, and present is its result.
	settled  *Operation
	present  bool
	reported bool
}

// separateReads returns the indexes of the final reads, and notes what the other reads saw. If no
// read is marked and no read of all members is settled, the last Contains of each element may be
// final.
func (s *setConvergence) separateReads() (final []int32) {
	single := !s.finals.marked && (s.finals.last == nil || !s.finals.settled(s.finals.last))
	later := make([]bool, len(s.elements))
	for i, o := range slices.Backward(s.ops) {
		n := &s.numbered[i]
		isFinal := s.finals.includes(o)
		if single && o.Action == Contains {
			isFinal, later[n.Element] = !later[n.Element] && s.finals.settled(o), true
		}
		switch {
		case isFinal:
			final = append(final, int32(i))
		case o.Action == Contains && o.Yes:
			s.elements[n.Element].seen = firstReturned(s.elements[n.Element].seen, o)
		default:
			for _, v := range n.Members {
				s.elements[v].seen = firstReturned(s.elements[v].seen, o)
			}
		}
	}
	slices.Reverse(final)
	return final
}

// checkRead checks the final read with the index i. It returns false if the budget is exhausted.
func (s *setConvergence) checkRead(c *checking, i int32) bool {
	read, n := s.ops[i], &s.numbered[i]
	if read.Action == Contains {
		s.checkElement(read, n.Element, n.Present)
		return c.budget.Spend(int64(len(s.updates[n.Element]) / eventualScansPerStep))
	}
	members, scanned := n.Members, 0
	for v := range int32(len(s.elements)) {
		present := len(members) > 0 && members[0] == v
		if present {
			members = members[1:]
		}
		s.checkElement(read, v, present)
		scanned += 1 + len(s.updates[v])
	}
	return c.budget.Spend(int64(scanned / eventualScansPerStep))
}

func (s *setConvergence) checkElement(read *Operation, v int32, present bool) {
	e := &s.elements[v]
	// support returned last of the updates that would give the result. opposite was called last of
	// the updates that contradict the result and were acknowledged before the read.
	var support, opposite *Operation
	certain := true
	for _, i := range s.updates[v] {
		o := s.ops[i]
		certain = certain && o.answered()
		switch agrees := (o.Action == Insert) == present; {
		case agrees && !read.before(o) && (support == nil || o.Return > support.Return):
			support = o
		case !agrees && o.before(read):
			opposite = o
		}
	}
	report := func(a *setAnomaly, evidence *Operation) {
		if !e.reported {
			a.add(s.setHistory.elements[v].value, evidence, read)
		}
		e.reported = true
	}
	overruled := opposite != nil && (support == nil || support.before(opposite))
	switch {
	case present && support == nil: // the element is unexpected
	case present && overruled:
		report(&s.revived, opposite)
	case overruled:
		report(&s.lost, opposite)
	case support == nil && len(s.updates[v]) > 0 && e.seen != nil && e.seen.before(read):
		report(&s.lost, e.seen)
	case !s.finals.settled(read):
	case e.settled == nil:
		e.settled, e.present = read, present
	case certain && e.present != present:
		report(&s.diverged, e.settled)
	}
}

// covered reports whether settled final reads have looked at every element that has an acknowledged
// update.
func (s *setConvergence) covered(final []int32) bool {
	for v, updates := range s.updates {
		if s.elements[v].settled == nil && slices.ContainsFunc(updates, func(i int32) bool { return s.ops[i].answered() }) {
			return false
		}
	}
	return len(final) > 0
}
