package objects

import (
	"cmp"
	"fmt"
	"slices"
)

// checkGrowing decides a set without removals in which no element is unexpected or missing.
//
// The reads of all members must form a chain, in which each read includes the one before it. The
// chain orders the elements: each enters the set just before the first read that has it. An element
// enters after its first insert and every read that misses it have been called, and before any
// insert of it or read that finds it returns. The set is linearizable if the order agrees with
// these times.
func (h *setHistory) checkGrowing() decision {
	chain := slices.Clone(h.reads)
	slices.SortStableFunc(chain, func(a, b int32) int { return cmp.Compare(len(h.numbered[a].Members), len(h.numbered[b].Members)) })
	// last is the element that enters last among those of the reads so far, and lastShown is the
	// first read that has it.
	var last *setElement
	var shown, lastShown *Operation
	var previous []int32
	entered := make([]bool, len(h.elements))
	check := func(v int32) decision {
		if e := &h.elements[v]; last != nil && e.insert != nil && e.known.before(last.entersAfter()) {
			return violation(fmt.Sprintf("%s was in the set before %s, but a read has only the later element",
				quote(e.value), quote(last.value)), e.known, last.entersAfter(), lastShown)
		}
		return decision{}
	}
	for _, i := range chain {
		dropped, added := differences(previous, h.numbered[i].Members)
		if len(dropped) > 0 {
			return violation(fmt.Sprintf("one read has %s without %s, and another read has the opposite, although nothing was removed",
				quote(h.elements[dropped[0]].value), quote(h.elements[added[0]].value)), shown, h.ops[i])
		}
		for _, v := range added {
			if d := check(v); d.core != nil {
				return d
			}
		}
		previous, shown = h.numbered[i].Members, h.ops[i]
		for _, v := range added {
			entered[v] = true
			if e := &h.elements[v]; last == nil || e.entersAfter().Call > last.entersAfter().Call {
				last, lastShown = e, shown
			}
		}
	}
	for v := range h.elements {
		if entered[v] {
			continue
		}
		if d := check(int32(v)); d.core != nil {
			return d
		}
	}
	return decision{}
}

// entersAfter returns the last operation that was called before an element entered a growing set.
func (e *setElement) entersAfter() *Operation { return lastCalled(e.lastMissed, e.insert) }

// differences returns the elements that only one of two sorted lists has.
func differences(a, b []int32) (onlyA, onlyB []int32) {
	mergeElements(a, b, func(v int32, inA, inB bool) {
		if !inB {
			onlyA = append(onlyA, v)
		} else if !inA {
			onlyB = append(onlyB, v)
		}
	})
	return onlyA, onlyB
}
