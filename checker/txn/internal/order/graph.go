package order

import "slices"

// Successors describes a graph: it appends the successors of a node to a list.
type Successors func(list []int32, node int32) []int32

// adjacency lists the neighbors of all nodes in one array.
type adjacency struct {
	// The neighbors of node n are nodes[starts[n]:starts[n+1]].
	starts, nodes []int32
}

func newAdjacency(n int, successors Successors) adjacency {
	a := adjacency{starts: make([]int32, n+1), nodes: make([]int32, 0, 2*n)}
	for node := range int32(n) {
		a.nodes = successors(a.nodes, node)
		a.starts[node+1] = int32(len(a.nodes))
	}
	return a
}

// reversed returns the adjacency with the same edges in the opposite direction.
func (a *adjacency) reversed() adjacency {
	r := adjacency{starts: make([]int32, len(a.starts)+1), nodes: make([]int32, len(a.nodes))}
	for _, neighbor := range a.nodes {
		r.starts[neighbor+2]++
	}
	for i := 2; i < len(r.starts); i++ {
		r.starts[i] += r.starts[i-1]
	}
	for node := range int32(len(a.starts) - 1) {
		for _, neighbor := range a.of(node) {
			r.nodes[r.starts[neighbor+1]] = node
			r.starts[neighbor+1]++
		}
	}
	return r
}

func (a *adjacency) of(node int32) []int32 { return a.nodes[a.starts[node]:a.starts[node+1]] }

// The directions in which edges are followed.
const (
	forward = iota
	backward
)

// graph maintains a topological order while edges are added and removed. Removing an edge leaves
// the order as it is.
type graph struct {
	// nodes is the order, and position its inverse.
	nodes, position []int32
	// changed is the lowest position that has changed since the caller last asked.
	changed int32

	// fixed has the fixed edges, by direction.
	fixed [2]adjacency
	// added is the stack of the other edges, and newest has the newest of them at each node.
	added  []addedEdge
	newest [2][]int32

	// searches counts the searches for a cycle. A node that one of them has reached is marked with
	// twice that count plus the direction, and via has the edge by which it was reached.
	searches int64
	mark     []int64
	via      []step
	queues   [2][]int32
	// work counts the edges and positions that were visited.
	work int64
}

// addedEdge is an edge that the solver has chosen.
type addedEdge struct {
	Literal
	// older is the next older edge at the same node, by direction, or -1.
	older [2]int32
}

// step is the node from which a search reached another node.
type step struct {
	from  int32
	added bool
}

// sort computes the first order: each preferred node comes as early as its predecessors allow. It
// reports whether the fixed graph is acyclic.
func (g *graph) sort(n int, preferred []int32) bool {
	const unseen, entered = -1, -2
	g.nodes, g.position = make([]int32, 0, n), slices.Repeat([]int32{unseen}, n)
	in := &g.fixed[backward]
	type frame struct{ node, next int32 }
	var path []frame
	for i := range len(preferred) + n {
		root := int32(i - len(preferred))
		if root < 0 {
			root = preferred[i]
		}
		if g.position[root] == unseen {
			g.position[root], path = entered, append(path, frame{root, in.starts[root]})
		}
		for len(path) > 0 {
			top := &path[len(path)-1]
			if top.next == in.starts[top.node+1] {
				g.position[top.node], g.nodes = int32(len(g.nodes)), append(g.nodes, top.node)
				path = path[:len(path)-1]
				continue
			}
			before := in.nodes[top.next]
			top.next++
			switch g.position[before] {
			case entered:
				return false
			case unseen:
				g.position[before], path = entered, append(path, frame{before, in.starts[before]})
			}
		}
	}
	return true
}

// prepareChanges allocates what is needed only if the first order has to change.
func (g *graph) prepareChanges() {
	n := len(g.nodes)
	g.newest = [2][]int32{slices.Repeat([]int32{-1}, n), slices.Repeat([]int32{-1}, n)}
	g.mark, g.via = make([]int64, n), make([]step, n)
}

// push adds an edge that agrees with the order.
func (g *graph) push(l Literal) {
	g.added = append(g.added, addedEdge{l, [2]int32{g.newest[forward][l.a], g.newest[backward][l.b]}})
	g.newest[forward][l.a], g.newest[backward][l.b] = int32(len(g.added)-1), int32(len(g.added)-1)
}

// pop removes the newest edge.
func (g *graph) pop() {
	e := g.added[len(g.added)-1]
	g.added = g.added[:len(g.added)-1]
	g.newest[forward][e.a], g.newest[backward][e.b] = e.older[forward], e.older[backward]
}

// arrange reports whether a can be before b, and if so and apply is set, changes the order to make
// it so. Otherwise a path leads from b to a, and arrange returns the added edges on that path.
//
// Only nodes between b and a can be affected. The search collects the descendants of b and the
// ancestors of a among them in turns, and moves the set that is complete first.
func (g *graph) arrange(a, b int32, apply bool) (path []Literal, ok bool) {
	low, high := g.position[b], g.position[a]
	if high < low {
		return nil, true
	}
	g.searches++
	for direction, root := range [2]int32{b, a} {
		g.mark[root], g.via[root] = 2*g.searches+int64(direction), step{from: -1}
		g.queues[direction] = append(g.queues[direction][:0], root)
	}
	for i := 0; ; i++ {
		for _, direction := range [2]int{backward, forward} {
			if i == len(g.queues[direction]) {
				if apply {
					g.move(direction, low, high)
				}
				return nil, true
			}
			if path, met := g.expand(g.queues[direction][i], direction, low, high); met {
				return path, false
			}
		}
	}
}

// expand visits the neighbors of a node, and reports whether it has met the opposite search.
func (g *graph) expand(node int32, direction int, low, high int32) (path []Literal, met bool) {
	own := 2*g.searches + int64(direction)
	visit := func(next int32, added bool) bool {
		g.work++
		switch at := g.position[next]; {
		case at < low || at > high || g.mark[next] == own:
		case g.mark[next] == own^1:
			path = g.trace(g.trace(nil, next, g.via[next], 1-direction), next, step{node, added}, direction)
			return true
		default:
			g.mark[next], g.via[next] = own, step{node, added}
			g.queues[direction] = append(g.queues[direction], next)
		}
		return false
	}
	for _, next := range g.fixed[direction].of(node) {
		if visit(next, false) {
			return path, true
		}
	}
	for at := g.newest[direction][node]; at >= 0; at = g.added[at].older[direction] {
		if e := &g.added[at]; visit(e.a+e.b-node, true) {
			return path, true
		}
	}
	return nil, false
}

// trace appends the added edges between a node and the root of the search that reached it by s.
func (g *graph) trace(path []Literal, node int32, s step, direction int) []Literal {
	for ; s.from >= 0; node, s = s.from, g.via[s.from] {
		switch {
		case s.added && direction == forward:
			path = append(path, Before(s.from, node))
		case s.added:
			path = append(path, Before(node, s.from))
		}
	}
	return path
}

// move shifts the nodes that one search has reached to that end of the window at which the other
// search began. Both groups keep their internal order.
func (g *graph) move(direction int, low, high int32) {
	own := 2*g.searches + int64(direction)
	first, second := g.queues[forward][:0], g.queues[backward][:0]
	for _, node := range g.nodes[low : high+1] {
		if (g.mark[node] == own) == (direction == backward) {
			first = append(first, node)
		} else {
			second = append(second, node)
		}
	}
	copy(g.nodes[low:], first)
	copy(g.nodes[int(low)+len(first):], second)
	for at := low; at <= high; at++ {
		g.position[g.nodes[at]] = at
	}
	g.queues = [2][]int32{first, second}
	g.changed = min(g.changed, low)
	g.work += int64(high - low)
}
