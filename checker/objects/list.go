package objects

import (
	"cmp"
	"container/heap"
	"fmt"
	"slices"
)

// checkList decides a list without a search, even if values repeat. Every read must be a prefix of
// the longest read, which therefore fixes the order of all operations up to its end: the reads of
// the empty list, an append of the first value, the reads of one value, and so on. Appends that no
// read shows come last. It remains to check this order against real time.
func checkList(_ *checking, ops []*Operation) decision {
	var reads []*Operation
	for _, o := range ops {
		if o.Action == Read && o.answered() {
			reads = append(reads, o)
		}
	}
	if len(reads) == 0 {
		return decision{}
	}
	longest := slices.MaxFunc(reads, func(a, b *Operation) int { return cmp.Compare(len(a.Values), len(b.Values)) })
	for _, r := range reads {
		for i, v := range r.Values {
			if v != longest.Values[i] {
				return violation(fmt.Sprintf("the answers differ at place %d: one read%s shows %s, and another read%s shows %s",
					i+1, r.cited(), quote(v), longest.cited(), quote(longest.Values[i])), r, longest)
			}
		}
	}
	slices.SortStableFunc(reads, func(a, b *Operation) int { return cmp.Compare(len(a.Values), len(b.Values)) })
	return newListReplay(ops).run(reads)
}

// listReplay places the operations of a list one after the other. An operation can be next if no
// remaining operation returned before its call. Among the appends of one value that can be next,
// the one that returns first is the best choice: any other one can take its place later.
type listReplay struct {
	ops    []*Operation
	values map[string]*listValue
	// appendsPlaced has the appends that are placed, by their index in ops. Reads are placed if
	// they are shorter than length.
	appendsPlaced []bool
	length        int
	// byReturn has the indexes of the answered operations, sorted by Return. It loses its first
	// elements as they are placed.
	byReturn []int
}

// listValue has the appends of one value, as indexes of operations.
type listValue struct {
	// all is sorted by Call. The appends before all[called] are in ready, or placed.
	all    []int
	called int
	ready  earliestFirst
}

func newListReplay(ops []*Operation) *listReplay {
	l := &listReplay{ops: ops, values: map[string]*listValue{}, appendsPlaced: make([]bool, len(ops))}
	for i, o := range ops {
		if o.answered() {
			l.byReturn = append(l.byReturn, i)
		}
		if o.Action == Append {
			v := l.values[o.Value]
			if v == nil {
				v = &listValue{}
				l.values[o.Value] = v
			}
			v.all = append(v.all, i)
		}
	}
	slices.SortFunc(l.byReturn, func(a, b int) int { return cmp.Compare(ops[a].Return, ops[b].Return) })
	return l
}

// run places the reads, which are sorted by length, and the appends that they show.
func (l *listReplay) run(reads []*Operation) decision {
	for {
		// Reads of the same length can be in any order, so they do not hold each other up.
		l.length++
		for len(reads) > 0 && len(reads[0].Values) < l.length {
			if due := l.due(); due != nil && due.before(reads[0]) {
				return l.explain(due, reads[0], reads)
			}
			reads = reads[1:]
		}
		if len(reads) == 0 {
			return decision{}
		}
		if d := l.placeAppend(reads); d.core != nil {
			return d
		}
	}
}

// due returns the remaining operation that returns first, or nil if no answered operation remains.
func (l *listReplay) due() *Operation {
	for ; len(l.byReturn) > 0; l.byReturn = l.byReturn[1:] {
		if i := l.byReturn[0]; !l.placed(i) {
			return l.ops[i]
		}
	}
	return nil
}

func (l *listReplay) placed(i int) bool {
	return l.appendsPlaced[i] || l.ops[i].Action == Read && len(l.ops[i].Values) < l.length
}

// placeAppend places an append of the next value, which all remaining reads show.
func (l *listReplay) placeAppend(reads []*Operation) decision {
	witness := reads[0]
	value := witness.Values[l.length-1]
	v := l.values[value]
	if v == nil {
		return violation(fmt.Sprintf("a read%s shows %s, which nobody appended or whose append failed", witness.cited(), quote(value)), witness)
	}
	due := l.due()
	for ; v.called < len(v.all) && !due.before(l.ops[v.all[v.called]]); v.called++ {
		i := v.all[v.called]
		if len(v.all) == 1 { // the usual case needs no heap
			l.appendsPlaced[i], v.called = true, 1
			return decision{}
		}
		heap.Push(&v.ready, timedIndex{l.ops[i].Return, i})
	}
	switch {
	case len(v.ready) > 0:
		l.appendsPlaced[heap.Pop(&v.ready).(timedIndex).index] = true
		return decision{}
	case v.called < len(v.all):
		return l.explain(due, l.ops[v.all[v.called]], reads)
	case len(v.all) == 1:
		return violation(fmt.Sprintf("a read%s shows %s twice, but it was appended once", witness.cited(), quote(value)), witness, l.ops[v.all[0]])
	}
	return violation(fmt.Sprintf("a read%s shows %s more often than the %d times that it was appended", witness.cited(), quote(value), len(v.all)), witness)
}

// explain describes that next must precede early, although early returned before next was called.
// reads are the remaining reads, sorted by length.
func (l *listReplay) explain(early, next *Operation, reads []*Operation) decision {
	for _, o := range []*Operation{early, next} {
		if v := l.values[o.Value]; o.Action == Append && len(v.all) > 1 {
			d := l.explainRepeated(early, next, reads[0])
			d.core = append(d.core, l.lastPlaced()...)
			return d
		}
	}
	if early.Action == Append && next.Action == Append {
		return appendsReordered(early, next, reads[0])
	}
	return readOutOfOrder(early, next)
}

// explainRepeated is explain for a value that was appended several times, where a sentence cannot
// distinguish the appends by their value.
func (l *listReplay) explainRepeated(early, next, witness *Operation) decision {
	if next.Action == Read {
		return violation(fmt.Sprintf("a read%s shows too few appends of %s: another one%s had completed before the read began",
			next.cited(), quote(early.Value), early.cited()), early, next)
	}
	return violation(fmt.Sprintf("a read%s shows %s at place %d, but every append of that value either accounts for an earlier place, "+
		"or began after the completion of an operation that must come later: %v%s", witness.cited(), quote(next.Value), l.length, early, early.cited()),
		early, next, witness)
}

// listContext is the maximum number of placed operations in a finding about a repeated value.
const listContext = 12

// lastPlaced returns the placed operations that were called last. They determined which appends of
// a repeated value account for the earlier places.
func (l *listReplay) lastPlaced() (placed []*Operation) {
	for i := len(l.ops) - 1; i >= 0 && len(placed) < listContext; i-- {
		if l.ops[i].answered() && l.placed(i) {
			placed = append(placed, l.ops[i])
		}
	}
	return placed
}

// appendsReordered describes a read of a list or a string that shows the append late without the
// append early before it, although early returned before late was called.
func appendsReordered(early, late, read *Operation) decision {
	return violation(fmt.Sprintf("a read%s shows %s without %s before it, although the append of %[3]s%[4]s had completed before the append of %[2]s%[5]s began",
		read.cited(), quote(late.Value), quote(early.Value), early.cited(), late.cited()), early, late, read)
}

// readOutOfOrder describes two operations on a list or a string, at least one of them a read, whose
// values put late first, although early returned before late was called.
func readOutOfOrder(early, late *Operation) decision {
	var why string
	switch {
	case !observes(early.Action):
		why = fmt.Sprintf("a read%s lacks %s, although the append of that value%s had completed before the read began",
			late.cited(), quote(early.Value), early.cited())
	case !observes(late.Action):
		why = fmt.Sprintf("a read%s shows %s, but it returned before the %s of that value%s began", early.cited(), quote(late.Value), late.Action, late.cited())
	default:
		why = fmt.Sprintf("a read%s lacks appends that an earlier read%s had already shown", late.cited(), early.cited())
	}
	return violation(why, early, late)
}
