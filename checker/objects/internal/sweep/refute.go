package sweep

import (
	"math"
	"slices"
	"sort"
)

// window is a relaxation of a history: if the history is linearizable, so is the window.
type window struct {
	problem
	// index maps the window's operations to the history's.
	index []int
	// anchor is the index of the read at which the window starts, or -1 for the initial state.
	anchor int
}

// newWindow cuts out what happens between the read anchor and the time end. An update that
// overlaps the anchor may be part of the anchor's result, so it becomes optional. An update that
// returns after the end is treated as if its outcome were unknown.
func newWindow(p *problem, anchor int, end int64) *window {
	w := &window{problem: problem{kind: p.kind, start: Op{Call: math.MinInt64, Return: math.MinInt64}}, anchor: anchor}
	if anchor >= 0 {
		w.start = p.ops[anchor]
	}
	for i := 0; i < len(p.ops) && p.ops[i].Call <= end; i++ {
		o := p.ops[i]
		overlaps := anchor >= 0 && o.Call <= w.start.Return
		if o.Return < w.start.Call || o.Read && (overlaps || o.Return > end) {
			continue
		}
		o.optional = overlaps
		if o.Return > end {
			o.Return = Never
		}
		w.ops, w.index = append(w.ops, o), append(w.index, i)
	}
	return w
}

// impossible reports whether an exhaustive search finds no order before it reaches its step limit.
func (w *window) impossible(patience int64, l *limits) bool {
	setup := 32 * len(w.ops)
	for i := range w.ops {
		setup += 4 * len(w.ops[i].Members)
	}
	if !l.budget.Spend(int64(setup / workPerStep)) {
		return false
	}
	s := newSearch(&w.problem, l)
	first := s.begin()
	return s.run(&first.state, math.MaxInt32, patience) == exhausted
}

// obstacle is the place at which a search got stuck.
type obstacle struct {
	// time is the latest horizon that a state has reached. The operations that the search looked at
	// from there return by end.
	time, end int64
	// suspects are the elements of a set that caused dead ends, starting with the most frequent.
	suspects []int32
}

// obstacleLookahead covers the operations after the open ones that a model takes into account.
const obstacleLookahead = 64

func (s *search) obstacle() obstacle {
	o := obstacle{time: math.MinInt64, end: math.MinInt64}
	if m, ok := s.model.(*set); ok {
		o.suspects = m.suspects()
	}
	next := 0
	for i := range s.nodes {
		if n := &s.nodes[i]; n.open.from < n.open.to {
			o.time, next = max(o.time, s.ops[s.entries[n.open.from].op()].Return), max(next, int(n.next))
			o.end = max(o.end, s.ops[s.entries[n.open.to-1].op()].Return)
		}
	}
	for _, op := range s.ops[next:min(next+obstacleLookahead, len(s.ops))] {
		if op.Return != Never {
			o.end = max(o.end, op.Return)
		}
	}
	return o
}

// refute looks for an impossible window around an obstacle, and returns its core or nil. It tries
// short windows first.
func refute(p *problem, o obstacle, patience int64, l *limits) []int {
	at := sort.Search(len(p.ops), func(i int) bool { return p.ops[i].Call > o.time })
	for anchor, windows := at-1, 0; windows < refuteWindows && l.budget.Spend(int64(at/workPerStep)); windows++ {
		for anchor >= 0 && (!p.ops[anchor].Read || p.ops[anchor].Element != All || p.ops[anchor].Return >= o.time) {
			anchor--
		}
		w := newWindow(p, max(anchor, -1), o.end)
		// A few elements of a set are much easier to refute than all of them.
		for n := 2; n <= 32 && n/2 < len(o.suspects); n *= 2 {
			narrow := *w
			narrow.ops = slices.Clone(w.ops)
			narrow.forget(func(v int32) bool { return !slices.Contains(o.suspects[:min(n, len(o.suspects))], v) })
			if narrow.impossible(patience, l) {
				return narrow.core(o, l)
			}
		}
		if w.impossible(patience, l) {
			return w.core(o, l)
		}
		if anchor < 0 {
			break
		}
		anchor = at - 3*(at-anchor)
	}
	return nil
}

// explain returns the core of a history that is known to be impossible.
func explain(p *problem, o obstacle, l *limits) []int {
	if len(p.ops) > shortHistory {
		if core := refute(p, o, shrinkPatience, l); core != nil {
			return core
		}
		return newWindow(p, -1, o.end).core(o, l)
	}
	return newWindow(p, -1, Never).core(o, l)
}

const (
	// refuteWindows is the number of windows that one attempt at a refutation tries.
	refuteWindows = 4
	// shortHistory is the length up to which a history is explained as a whole.
	shortHistory = 64
	// shrinkPatience bounds each attempt to shrink a core, and shrinkAttempts their number.
	shrinkPatience = 1 << 13
	shrinkAttempts = 200
	// maxCore is the number of operations to which a core is cut if it could not be shrunk.
	maxCore = 40
)

// shrink weakens an impossible window as long as it remains impossible. It tries to do without ever
// smaller groups of some parts of the window, and returns the parts that are still needed.
func (w *window) shrink(needed []int, l *limits, weaken func(p *problem, group []int)) []int {
	attempts := shrinkAttempts
	for size := len(needed); size > 1; {
		size = (size + 1) / 2
		for from := 0; from < len(needed) && attempts > 0 && l.budget.Err() == nil; attempts-- {
			group := needed[from:min(from+size, len(needed))]
			weaker := window{problem: w.problem}
			weaker.ops = slices.Clone(w.ops)
			weaken(&weaker.problem, group)
			if weaker.impossible(shrinkPatience, l) {
				w.problem, needed = weaker.problem, slices.Delete(needed, from, from+len(group))
			} else {
				from += size
			}
		}
	}
	return needed
}

// forget removes elements from the history of a set. Operations on them become reads that did not
// return, which the search ignores.
func (p *problem) forget(forgotten func(v int32) bool) {
	p.start.Members = slices.DeleteFunc(slices.Clone(p.start.Members), forgotten)
	for i := range p.ops {
		if o := &p.ops[i]; o.Element != All && forgotten(o.Element) {
			o.Read, o.Return = true, Never
		} else {
			o.Members = slices.DeleteFunc(slices.Clone(o.Members), forgotten)
		}
	}
}

// core returns the anchor and the operations that make an impossible window impossible. The
// outcomes of the other operations do not matter.
func (w *window) core(at obstacle, l *limits) []int {
	if w.kind.hasElements {
		var elements []int
		for i := range w.ops {
			if o := &w.ops[i]; o.Element != All && (!o.Read || o.Return != Never) {
				elements = append(elements, int(o.Element))
			}
		}
		slices.Sort(elements)
		w.shrink(slices.Compact(elements), l, func(p *problem, group []int) {
			p.forget(func(v int32) bool {
				_, found := slices.BinarySearch(group, int(v))
				return found
			})
		})
	}
	var needed []int
	for i := range w.ops {
		if o := &w.ops[i]; o.Return != Never && (o.Read || w.kind.hasElements) {
			needed = append(needed, i)
		}
	}
	needed = w.shrink(needed, l, func(p *problem, group []int) {
		for _, i := range group {
			p.ops[i].Return = Never
		}
	})
	if len(needed) > maxCore {
		end := sort.Search(len(needed), func(k int) bool { return w.ops[needed[k]].Call > at.time })
		needed = needed[max(0, end-maxCore):max(end, maxCore)]
	}
	var core []int
	if w.anchor >= 0 {
		core = append(core, w.anchor)
	}
	for _, i := range needed {
		core = append(core, w.index[i])
	}
	return core
}
