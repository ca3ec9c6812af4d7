package objects

import (
	"cmp"
	"fmt"
	"slices"
)

// judgeSet decides sets from which nothing is removed. There, each answer with all members is a
// subset of the next.
func judgeSet(ops []*Operation) (why string, core []*Operation, complete bool) {
	inserted, removed := map[string]*Operation{}, false
	var reads []*Operation
	for _, o := range ops {
		switch {
		case o.Action == Insert && (inserted[o.Value] == nil || o.Call < inserted[o.Value].Call):
			inserted[o.Value] = o
		case o.Action == Remove:
			removed = true
		case o.Action == Members:
			reads = append(reads, o)
		}
	}
	for _, o := range ops {
		values := o.Values
		if o.Action == Contains && o.Yes {
			values = []string{o.Value}
		}
		for _, v := range values {
			if in := inserted[v]; in == nil {
				return fmt.Sprintf("%s was in the set, but nobody had inserted it", quote(v)), []*Operation{o}, true
			} else if o.before(in) {
				return fmt.Sprintf("%s was in the set before it was inserted", quote(v)), []*Operation{o, in}, true
			}
		}
	}
	if removed || len(reads) == 0 {
		return "", nil, false
	}
	slices.SortStableFunc(reads, func(a, b *Operation) int { return cmp.Compare(len(a.Values), len(b.Values)) })
	// A value comes before the first answer that has it, and after the one before that.
	rank := map[string]int{}
	var all []placed
	for i, r := range reads {
		have := map[string]bool{}
		for _, v := range r.Values {
			have[v] = true
			if _, known := rank[v]; !known {
				rank[v] = 2 * i
			}
		}
		if i > 0 {
			for _, v := range reads[i-1].Values {
				if !have[v] {
					return fmt.Sprintf("one answer has %s and lacks a value that the other has: no order explains both", quote(v)),
						[]*Operation{reads[i-1], r}, true
				}
			}
		}
		place := 2*i + 1
		if i > 0 && len(r.Values) == len(reads[i-1].Values) {
			place = all[len(all)-1].rank // the same answer
		}
		all = append(all, placed{r, place})
	}
	return inOrder(ops, all, rank, 2*len(reads), "inserted")
}

// checkSet decides one set.
func checkSet(c *checking, ops []*Operation) decision {
	if why, core, complete := judgeSet(relevant(ops)); core != nil || complete {
		return decision{why: why, core: core}
	}
	return c.search(ops)
}
