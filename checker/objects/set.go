package objects

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/objects/internal/sweep"
)

// checkSet decides one set. Stores often keep a set as a list, so a read may list an element once
// for each of its inserts. One more shows that an insert was applied twice.
func checkSet(c *checking, ops []*Operation) decision {
	finals := findFinalReads(ops)
	h := newSetHistory(ops)
	return c.atLevel(
		func() decision { return linearizableSet(c, h) },
		func() decision { return eventualSet(c, h, &finals) })
}

// linearizableSet picks the algorithm for a set. Only removals together with reads of all members
// need a search, and only if no single element shows a violation.
func linearizableSet(c *checking, h *setHistory) decision {
	if d := joinViolations(h.unexpected(), h.missing()); d.core != nil {
		return d
	}
	if !h.removals {
		return h.checkGrowing()
	}
	if d := h.checkElements(c); d.core != nil || d.undecided || len(h.reads) == 0 {
		return d
	}
	return sweepDecision(sweep.Set(h.numbered, c.budget, c.MaxMemory), h.ops,
		"no order of the inserts and removals gives these reads their results")
}

// setHistory is the history of a set in which the elements are numbered.
type setHistory struct {
	// ops omits the reads that did not return. numbered has the same operations in numbered form.
	ops      []*Operation
	numbered []sweep.Op
	// reads holds the indexes of the reads of all members.
	reads    []int32
	elements []setElement
	removals bool
}

// setElement holds the operations that bound the time in which an element is present. They are nil
// if there is no such operation.
type setElement struct {
	value string
	// insert and remove were called first.
	insert, remove *Operation
	// known returned first of the inserts and of the reads that found the element.
	known *Operation
	// firstFound returned first, and lastFound was called last, of the reads that found the
	// element.
	firstFound, lastFound *Operation
	// lastMissed was called last of the reads that did not find the element.
	lastMissed *Operation
	// inserts counts the inserts. repeating is the read that lists the element most often, namely
	// 1+repetitions times.
	inserts, repetitions int
	repeating            *Operation
}

func newSetHistory(ops []*Operation) *setHistory {
	h := &setHistory{ops: make([]*Operation, 0, len(ops)), numbered: make([]sweep.Op, 0, len(ops))}
	ids := map[string]int32{}
	number := func(value string) int32 {
		id, ok := ids[value]
		if !ok {
			id = int32(len(h.elements))
			ids[value], h.elements = id, append(h.elements, setElement{value: value})
		}
		return id
	}
	var listed []int32 // the elements of the previous read, in its own order
	for _, o := range ops {
		n := sweep.Op{Call: o.Call, Return: o.Return, Read: observes(o.Action), Element: sweep.All}
		switch {
		case n.Read && !o.answered():
			continue
		case o.Action == Members:
			// Reads tend to begin like the previous read, which saves looking up their elements.
			listed = slices.Grow(listed, max(0, len(o.Values)-len(listed)))[:len(o.Values)]
			for k, value := range o.Values {
				if int(listed[k]) >= len(h.elements) || h.elements[listed[k]].value != value {
					listed[k] = number(value)
				}
			}
			n.Members = slices.Clone(listed)
			slices.Sort(n.Members)
			h.noteRepetitions(o, n.Members)
			n.Members = slices.Compact(n.Members)
			h.reads = append(h.reads, int32(len(h.ops)))
		default:
			n.Element, n.Present = number(o.Value), o.Action == Insert || o.Action == Contains && o.Yes
		}
		h.ops, h.numbered = append(h.ops, o), append(h.numbered, n)
		h.note(o, &n)
	}
	h.noteMisses()
	return h
}

// noteRepetitions finds the elements that occur more than once among the sorted members of a read.
func (h *setHistory) noteRepetitions(read *Operation, members []int32) {
	repetitions := 0
	for i := 1; i < len(members); i++ {
		if members[i] != members[i-1] {
			repetitions = 0
			continue
		}
		repetitions++
		if e := &h.elements[members[i]]; repetitions > e.repetitions {
			e.repetitions = repetitions
			e.repeating = read
		}
	}
}

// note updates the elements of an operation. It must be called in the order of the calls.
func (h *setHistory) note(o *Operation, n *sweep.Op) {
	if o.Action == Members {
		for _, v := range n.Members {
			h.elements[v].found(o)
		}
		return
	}
	switch e := &h.elements[n.Element]; {
	case o.Action == Insert:
		e.insert, e.known = firstCalled(e.insert, o), firstReturned(e.known, o)
		e.inserts++
	case o.Action == Remove:
		e.remove, h.removals = firstCalled(e.remove, o), true
	case o.Yes:
		e.found(o)
	default:
		e.lastMissed = o
	}
}

func (e *setElement) found(read *Operation) {
	e.known, e.firstFound, e.lastFound = firstReturned(e.known, read), firstReturned(e.firstFound, read), read
}

// noteMisses finds for each element the last read of all members that lacks it.
func (h *setHistory) noteMisses() {
	// always holds the elements that all later reads have.
	always := make([]int32, len(h.elements))
	for v := range always {
		always[v] = int32(v)
	}
	for _, i := range slices.Backward(h.reads) {
		kept := always[:0]
		mergeElements(always, h.numbered[i].Members, func(v int32, later, found bool) {
			if later && found {
				kept = append(kept, v)
			} else if later {
				h.elements[v].lastMissed = lastCalled(h.elements[v].lastMissed, h.ops[i])
			}
		})
		always = kept
	}
}

// mergeElements visits the union of two sorted lists in order, and reports which lists have an
// element.
func mergeElements(a, b []int32, visit func(v int32, inA, inB bool)) {
	for len(a) > 0 || len(b) > 0 {
		switch {
		case len(b) == 0 || len(a) > 0 && a[0] < b[0]:
			visit(a[0], true, false)
			a = a[1:]
		case len(a) == 0 || b[0] < a[0]:
			visit(b[0], false, true)
			b = b[1:]
		default:
			visit(a[0], true, true)
			a, b = a[1:], b[1:]
		}
	}
}

// firstCalled, lastCalled and firstReturned choose between two operations, of which a may be nil.

func firstCalled(a, b *Operation) *Operation {
	if a == nil || b.Call < a.Call {
		return b
	}
	return a
}

func lastCalled(a, b *Operation) *Operation {
	if a == nil || b.Call > a.Call {
		return b
	}
	return a
}

func firstReturned(a, b *Operation) *Operation {
	if a == nil || b.Return < a.Return {
		return b
	}
	return a
}

// unexpected finds the elements that a read returned although no insert of them had been called,
// or more often than they were inserted.
func (h *setHistory) unexpected() decision {
	var invented, early, repeated setAnomaly
	for v := range h.elements {
		switch e := &h.elements[v]; {
		case e.firstFound == nil:
		case e.insert == nil:
			invented.add(e.value, e.firstFound)
		case e.firstFound.before(e.insert):
			early.add(e.value, e.firstFound, e.insert)
		case e.repetitions >= e.inserts:
			repeated.add(e.value, e.insert, e.repeating)
		}
	}
	return joinViolations(invented.violation("in the set without having been inserted"), early.violation("in the set before being inserted"),
		repeated.violation("listed by a read more often than inserted"))
}

// missing finds the elements that a read lacks, although they were known to be in the set before
// the read began and nobody had tried to remove them. As in Jepsen, an element is stale if a later
// read has it again, and lost otherwise.
func (h *setHistory) missing() decision {
	var lost, stale setAnomaly
	for v := range h.elements {
		switch e := &h.elements[v]; {
		case e.insert == nil || e.lastMissed == nil || !e.known.before(e.lastMissed):
		case e.remove != nil && !e.lastMissed.before(e.remove):
		case e.lastFound != nil && e.lastFound.Call > e.lastMissed.Call:
			stale.add(e.value, e.known, e.lastMissed)
		default:
			lost.add(e.value, e.known, e.lastMissed)
		}
	}
	d := joinViolations(lost.violation("lost"), stale.violation("stale"))
	if d.core != nil {
		d.why = fmt.Sprintf("%s had been inserted, but a later read lacks it; %s", quote(slices.Concat(lost.values, stale.values)[0]), d.why)
	}
	return d
}

// setAnomaly collects the elements that have the same fault, and the evidence for the first of
// them.
type setAnomaly struct {
	values []string
	core   []*Operation
}

func (a *setAnomaly) add(value string, evidence ...*Operation) {
	a.values = append(a.values, value)
	if a.core == nil {
		a.core = slices.Clone(evidence)
	}
}

// violation completes the sentence "3 elements were". It is a pass if there are no elements.
func (a *setAnomaly) violation(fault string) decision {
	subject := "1 element was"
	switch n := len(a.values); {
	case n == 0:
		return decision{}
	case n > 1:
		subject = fmt.Sprintf("%d elements were", n)
	}
	return violation(fmt.Sprintf("%s %s: %s", subject, fault, strings.Join(quoteAll(a.values), ", ")), a.core...)
}

// joinViolations combines the violations among some decisions. It is a pass if there are none.
func joinViolations(decisions ...decision) decision {
	var reasons []string
	var core []*Operation
	for _, d := range decisions {
		if d.core != nil {
			reasons, core = append(reasons, d.why), append(core, d.core...)
		}
	}
	return decision{why: strings.Join(reasons, "; "), core: core}
}
