package objects

import (
	"cmp"
	"fmt"
	"slices"
)

// judgeQueue finds values that come from nowhere, twice, or in the wrong order.
func judgeQueue(ops []*Operation) (why string, core []*Operation) {
	in, out := map[string]*Operation{}, map[string]*Operation{}
	lost := false // somebody may have taken a value without an answer
	for _, o := range ops {
		switch {
		case o.Action == Enqueue && in[o.Value] != nil:
			return "", nil // values repeat
		case o.Action == Enqueue:
			in[o.Value] = o
		case !o.answered():
			lost = true
		}
	}
	for _, o := range ops {
		if o.Action != Dequeue || !o.answered() || !o.Yes {
			continue
		}
		switch from := in[o.Value]; {
		case from == nil:
			return fmt.Sprintf("%s was taken from the queue, but nobody had added it", quote(o.Value)), []*Operation{o}
		case o.before(from):
			return fmt.Sprintf("%s was taken from the queue before it was added", quote(o.Value)), []*Operation{o, from}
		case out[o.Value] != nil:
			return fmt.Sprintf("%s was taken from the queue twice, but added once", quote(o.Value)), []*Operation{from, out[o.Value], o}
		}
		out[o.Value] = o
	}
	var taken []*Operation // by the order in which they were added
	for _, o := range ops {
		if o.Action == Enqueue && (out[o.Value] != nil || !lost && o.answered()) {
			taken = append(taken, o)
		}
	}
	// Of the values whose adding had ended, the one that was taken last, or never.
	slices.SortFunc(taken, func(a, b *Operation) int { return cmp.Compare(a.Return, b.Return) })
	byCall := slices.SortedFunc(slices.Values(taken), func(a, b *Operation) int { return cmp.Compare(a.Call, b.Call) })
	var last *Operation
	i := 0
	for _, b := range byCall {
		for ; i < len(taken) && taken[i].before(b); i++ {
			if a := taken[i]; last == nil || out[last.Value] != nil && (out[a.Value] == nil || out[a.Value].Call > out[last.Value].Call) {
				last = a
			}
		}
		if last == nil || out[b.Value] == nil {
			continue
		}
		switch later := out[last.Value]; {
		case later == nil:
			return fmt.Sprintf("%s was added before %s, but only the latter was taken", quote(last.Value), quote(b.Value)), []*Operation{last, b, out[b.Value]}
		case out[b.Value].before(later):
			return fmt.Sprintf("%s was added before %s, but taken after it", quote(last.Value), quote(b.Value)), []*Operation{last, b, out[b.Value], later}
		}
	}
	return "", nil
}

// checkQueue decides one queue.
func checkQueue(c *checking, ops []*Operation) decision {
	if why, core := judgeQueue(relevant(ops)); core != nil {
		return decision{why: why, core: core}
	}
	return c.search(ops)
}
