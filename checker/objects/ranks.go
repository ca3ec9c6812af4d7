package objects

import (
	"cmp"
	"fmt"
	"slices"
)

// placed is an operation and its place in every possible order: lower ranks come first.
type placed struct {
	*Operation
	rank int
}

// contradicts finds two operations of which the one with the lower rank began after the other one
// had ended.
func contradicts(ops []placed) (early, late *Operation) {
	slices.SortStableFunc(ops, func(a, b placed) int { return cmp.Compare(b.rank, a.rank) })
	var first, next *Operation // the first to end, of higher ranks and of this one too
	for i, o := range ops {
		if i > 0 && ops[i-1].rank != o.rank {
			first = next
		}
		if first != nil && first.before(o.Operation) {
			return first, o.Operation
		}
		if next == nil || o.Return < next.Return {
			next = o.Operation
		}
	}
	return nil, nil
}

// inOrder checks the places of what was written against real time.
func inOrder(ops []*Operation, all []placed, rank map[string]int, unseen int, written string) (why string, core []*Operation, complete bool) {
	seen := map[string]bool{}
	for _, o := range ops {
		switch o.Action {
		case Insert, Append:
			if seen[o.Value] {
				return "", nil, false // which of them was seen is not known
			}
			seen[o.Value] = true
			place, known := rank[o.Value]
			if !known {
				place = unseen
			}
			all = append(all, placed{o, place})
		case Contains:
			return "", nil, false
		}
	}
	early, late := contradicts(all)
	if early == nil {
		return "", nil, true
	}
	isRead := func(o *Operation) bool { return o.Action == Members || o.Action == Read }
	switch {
	case isRead(late) && isRead(early):
		return "the later answer lacks values that the earlier one has", []*Operation{early, late}, true
	case isRead(late):
		return fmt.Sprintf("%s had been %s, but the later answer lacks it", quote(early.Value), written), []*Operation{early, late}, true
	case isRead(early):
		return fmt.Sprintf("%s is in the answer, but was %s afterwards", quote(late.Value), written), []*Operation{early, late}, true
	}
	core = []*Operation{early, late}
	for _, p := range all {
		// The answer that has the later value without the earlier one.
		if isRead(p.Operation) && p.rank > rank[late.Value] && slices.Contains(p.Values, late.Value) {
			core = append(core, p.Operation)
			break
		}
	}
	return fmt.Sprintf("%s had been %s before %s, but an answer shows the opposite", quote(early.Value), written, quote(late.Value)), core, true
}
