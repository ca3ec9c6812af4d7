package hashing

import (
	"fmt"
	"math"
)

// arc is an edge of the flow network, with its residual capacity. The reverse of the arc with
// index e is e^1. Its capacity is the flow through e, and its cost is the negated cost of e.
type arc struct {
	to, capacity, cost int32
}

// network finds a min-cost maximum flow, by the primal-dual method of Ford and Fulkerson with the
// blocking flows of Dinic. Among equal flows, arcs that were added first to a vertex are preferred.
//
// Invariants:
//
//	FLOW-1  Every arc with capacity has a reduced cost, cost + potential[from] - potential[to], of
//	        at least 0. So the flow is always the cheapest of its size.
//	FLOW-2  potential[t] is the cost of the cheapest path from s to t; potential[s] is 0.
//	FLOW-3  Each raise of potentials raises potential[t], so their number is bounded by the cost of
//	        the most expensive path.
type network struct {
	arcs      []arc
	first     []int32 // by vertex: the start of its arcs in out, with one more entry at the end
	out       []int32 // indexes of arcs by their origin, in the order in which they were added
	potential []int
	level     []int32 // by vertex: distance from s in arcs, -1 if unreachable
	next      []int32 // by vertex: the arc in out to try next
	queue     []int32
}

func newNetwork(vertices, arcs int) *network {
	return &network{
		arcs:      make([]arc, 0, 2*arcs),
		first:     make([]int32, vertices+1),
		potential: make([]int, vertices), level: make([]int32, vertices), next: make([]int32, vertices),
		queue: make([]int32, 0, vertices),
	}
}

// add adds an arc and returns its index, -1 for an arc without capacity, which is omitted.
func (n *network) add(from, to, room, cost int) int {
	if room == 0 {
		return -1
	}
	if room < 0 || cost < 0 {
		panic(fmt.Sprintf("hashing: FLOW-1: an arc with capacity %d and cost %d", room, cost))
	}
	n.arcs = append(n.arcs, arc{int32(to), int32(room), int32(cost)}, arc{int32(from), 0, int32(-cost)})
	return len(n.arcs) - 2
}

// full reports whether the capacity of an arc is used up.
func (n *network) full(e int) bool { return e >= 0 && n.arcs[e].capacity == 0 }

// index sorts the arcs by their origin.
func (n *network) index() {
	for e := range n.arcs {
		n.first[n.arcs[e^1].to+1]++
	}
	for v := range n.next {
		n.first[v+1] += n.first[v]
		n.next[v] = n.first[v]
	}
	n.out = make([]int32, len(n.arcs))
	for e := range n.arcs {
		from := n.arcs[e^1].to
		n.out[n.next[from]] = int32(e)
		n.next[from]++
	}
}

// solve finds the flow and returns its size and cost.
func (n *network) solve(s, t int) (size, cost int) {
	n.index()
	for {
		if !n.findLevels(int32(s), int32(t)) {
			if !n.raisePotentials() {
				return size, cost
			}
			continue
		}
		copy(n.next, n.first)
		pushed := int(n.push(int32(s), int32(t), math.MaxInt32))
		size += pushed
		cost += pushed * n.potential[t]
	}
}

func (n *network) reduced(from int32, a arc) int {
	return int(a.cost) + n.potential[from] - n.potential[a.to]
}

// findLevels sets the distance of the vertices from s over arcs with capacity and no reduced cost,
// up to the distance of t, and reports whether t is reachable.
func (n *network) findLevels(s, t int32) bool {
	for v := range n.level {
		n.level[v] = -1
	}
	n.level[s] = 0
	n.queue = append(n.queue[:0], s)
	for i := 0; i < len(n.queue); i++ {
		v := n.queue[i]
		if n.level[t] >= 0 && n.level[v] >= n.level[t] {
			break
		}
		for _, e := range n.out[n.first[v]:n.first[v+1]] {
			if a := n.arcs[e]; a.capacity > 0 && n.level[a.to] < 0 && n.reduced(v, a) == 0 {
				n.level[a.to] = n.level[v] + 1
				n.queue = append(n.queue, a.to)
			}
		}
	}
	return n.level[t] >= 0
}

// raisePotentials raises the potentials of the unreachable vertices by the least amount that makes
// one of them reachable. It returns false if no amount does.
func (n *network) raisePotentials() bool {
	least := math.MaxInt
	for _, v := range n.queue {
		for _, e := range n.out[n.first[v]:n.first[v+1]] {
			if a := n.arcs[e]; a.capacity > 0 && n.level[a.to] < 0 {
				least = min(least, n.reduced(v, a))
			}
		}
	}
	if least == math.MaxInt {
		return false
	}
	for v := range n.potential {
		if n.level[v] < 0 {
			n.potential[v] += least
		}
	}
	return true
}

// push sends up to most units from v to t, over arcs of zero reduced cost that lead to the next
// level, and returns the number of units sent.
func (n *network) push(v, t, most int32) int32 {
	if v == t {
		return most
	}
	if n.level[v] >= n.level[t] {
		return 0
	}
	var pushed int32
	for ; n.next[v] < n.first[v+1]; n.next[v]++ {
		e := n.out[n.next[v]]
		a := n.arcs[e]
		if a.capacity == 0 || n.level[a.to] != n.level[v]+1 || n.reduced(v, a) != 0 {
			continue
		}
		d := n.push(a.to, t, min(most-pushed, a.capacity))
		n.arcs[e].capacity -= d
		n.arcs[e^1].capacity += d
		pushed += d
		if pushed == most {
			break
		}
	}
	return pushed
}
