package objects

import (
	"cmp"
	"fmt"
	"slices"
)

// judgeList decides lists. Each answer begins like the longest one.
func judgeList(ops []*Operation) (why string, core []*Operation, complete bool) {
	appended := map[string]*Operation{}
	var reads []*Operation
	for _, o := range ops {
		switch {
		case o.Action == Read:
			reads = append(reads, o)
		case appended[o.Value] != nil:
			return "", nil, false // values repeat: porcupine must find out which is which
		default:
			appended[o.Value] = o
		}
	}
	if len(reads) == 0 {
		return "", nil, true
	}
	longest := slices.MaxFunc(reads, func(a, b *Operation) int { return cmp.Compare(len(a.Values), len(b.Values)) })
	rank := map[string]int{}
	for i, v := range longest.Values {
		if _, twice := rank[v]; twice {
			return fmt.Sprintf("%s is in the list twice, but was appended once", quote(v)), []*Operation{longest, cmp.Or(appended[v], longest)}, true
		}
		rank[v] = 2 * i
		if appended[v] == nil {
			return fmt.Sprintf("%s is in the list, but nobody had appended it", quote(v)), []*Operation{longest}, true
		}
	}
	var all []placed
	for _, r := range reads {
		for i, v := range r.Values {
			if longest.Values[i] != v {
				return fmt.Sprintf("the answers differ at place %d: %s and %s", i+1, quote(v), quote(longest.Values[i])), []*Operation{r, longest}, true
			}
		}
		all = append(all, placed{r, 2*len(r.Values) - 1})
	}
	return inOrder(ops, all, rank, 2*len(longest.Values), "appended")
}

// checkList decides one list.
func checkList(c *checking, ops []*Operation) decision {
	if why, core, complete := judgeList(relevant(ops)); core != nil || complete {
		return decision{why: why, core: core}
	}
	return c.search(ops)
}
