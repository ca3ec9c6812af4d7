package txn

import (
	"context"
	"slices"
)

// maxVisits bounds the edges that are visited to shorten the cycles of one class, and to look for a
// cycle with a single anti-dependency, which is the only class that needs more than linear time.
const maxVisits = 1 << 24

// state is a node of the graph together with the flag of class.follow for the path that led to it.
type state int32

func stateOf(node int32, blocked bool) state {
	if blocked {
		return state(2*node + 1)
	}
	return state(2 * node)
}

func (s state) node() int32   { return int32(s / 2) }
func (s state) blocked() bool { return s%2 == 1 }

// finder looks for cycles in a graph. All its arrays are indexed by state.
type finder struct {
	*graph
	ctx context.Context
	// component holds the number of each state's component, and last is the highest number so far.
	component []int32
	last      int32
	// index and low are Tarjan's numbers, 0 for states that were not reached.
	index, low []int32
	// visited holds the number of the last walk that reached each state, and came holds the edge
	// by which it arrived.
	visited []int32
	came    []arrival
	walks   int32
	visits  int
}

// arrival is the edge by which a walk reached a state.
type arrival struct {
	from state
	key  int32
	fact fact
}

// hop is a transaction of a cycle, with the fact that puts it before the next one.
type hop struct {
	from int32
	key  int32
	fact fact
}

// cycle is a list of transactions, each of which comes before the next one.
type cycle struct {
	anomaly Anomaly
	// level is the weakest level that forbids the cycle.
	level level
	hops  []hop
	// whole is the length of the original cycle, if hops uses real time only to be shorter.
	whole int
}

func newFinder(ctx context.Context, g *graph) *finder {
	n := 2 * len(g.first)
	return &finder{
		graph: g, ctx: ctx, component: make([]int32, n), index: make([]int32, n), low: make([]int32, n),
		visited: make([]int32, n), came: make([]arrival, n),
	}
}

// all returns all nodes of the graph.
func (f *finder) all() []int32 {
	all := make([]int32, len(f.first))
	for i := range all {
		all[i] = int32(i)
	}
	return all
}

// cycles returns cycles of the classes that the levels from weakest to strongest forbid, weaker
// classes first. It returns no more than most cycles, and no more than one for each strongly
// connected component.
func (f *finder) cycles(weakest, strongest level, most int) (found []cycle) {
	var unnamed [][]int32
	for _, states := range f.components(f.all(), class{strongest.widest().facts, unlimited}) {
		nodes := make([]int32, len(states))
		for i, s := range states {
			nodes[i] = s.node()
		}
		unnamed = append(unnamed, nodes)
	}
	for l := weakest; l <= strongest; l++ {
		for _, c := range forbidden[l] {
			f.visits = 0
			unnamed = slices.DeleteFunc(unnamed, func(nodes []int32) bool {
				if len(found) == most {
					return false
				}
				hops := f.search(nodes, c)
				if hops != nil {
					found = append(found, cycle{anomaly: nameOf(hops), level: l, hops: hops})
				}
				return hops != nil
			})
		}
	}
	return found
}

// nameOf names a cycle by its facts.
func nameOf(hops []hop) Anomaly {
	var all fact
	missed, adjacent := 0, false
	for i, h := range hops {
		all |= h.fact
		if h.fact&rw != 0 {
			missed++
			adjacent = adjacent || hops[(i+1)%len(hops)].fact&rw != 0
		}
	}
	switch {
	case adjacent:
		return G2
	case missed > 1:
		return GNonadjacent
	case missed == 1 || all&implied != 0:
		return GSingle
	case all&wr != 0:
		return G1c
	}
	return G0
}

// maxHops is the length above which a cycle is easier to understand if real time shortens it.
const maxHops = 4

// shorten replaces a long cycle by one that real time makes shorter, if there is one among its
// transactions.
func (f *finder) shorten(c *cycle) {
	if c.level == strictSerializable || len(c.hops) <= maxHops {
		return
	}
	// The time nodes and the junctions are needed to connect the transactions.
	nodes := f.all()[f.transactions:]
	facts := rt
	for _, h := range c.hops {
		nodes, facts = append(nodes, h.from), facts|h.fact
	}
	f.visits = 0
	limit := map[Anomaly]limit{GSingle: single, GNonadjacent: nonadjacent}[c.anomaly]
	if short := f.search(nodes, class{facts, limit}); short != nil && len(short) < len(c.hops) {
		c.hops, c.whole = short, len(c.hops)
	}
}

// components finds the strongly connected components with more than one state (Tarjan 1972) among
// the given nodes, following only the paths that the class allows. Each component gets its own
// number.
func (f *finder) components(nodes []int32, c class) (found [][]state) {
	type frame struct {
		state
		cursor int32
	}
	var path []frame
	var stack []state
	count := int32(0)
	enter := func(s state) {
		count++
		f.index[s], f.low[s] = count, count
		stack, path = append(stack, s), append(path, frame{s, start})
	}
	inside := f.reset(nodes)
	for _, root := range nodes {
		if s := stateOf(root, false); f.index[s] == 0 {
			enter(s)
		}
		for len(path) > 0 {
			top := &path[len(path)-1]
			s := top.state
			if e, next, more := f.successor(s.node(), top.cursor); more {
				top.cursor = next
				blocked, ok := c.follow(s.blocked(), e.fact)
				switch to := stateOf(e.to, blocked); {
				case !ok || f.component[to] != inside:
				case f.index[to] == 0:
					enter(to)
				default:
					f.low[s] = min(f.low[s], f.index[to])
				}
				continue
			}
			if f.low[s] == f.index[s] {
				var members []state
				if stack, members = f.close(stack, s); len(members) > 1 {
					found = append(found, slices.Sorted(slices.Values(members)))
				}
			}
			path = path[:len(path)-1]
			if len(path) > 0 {
				above := path[len(path)-1].state
				f.low[above] = min(f.low[above], f.low[s])
			}
		}
	}
	slices.SortFunc(found, func(a, b []state) int { return int(a[0] - b[0]) })
	return found
}

// reset puts all states of some nodes into a new component, and returns its number.
func (f *finder) reset(nodes []int32) int32 {
	f.last++
	for _, n := range nodes {
		for _, s := range [2]state{stateOf(n, false), stateOf(n, true)} {
			f.component[s], f.index[s] = f.last, 0
		}
	}
	return f.last
}

// close makes a component of the states from root to the top of Tarjan's stack.
func (f *finder) close(stack []state, root state) (rest, members []state) {
	f.last++
	for at := len(stack) - 1; ; at-- {
		f.component[stack[at]] = f.last
		if stack[at] == root {
			return stack[:at], stack[at:]
		}
	}
}

// search finds a shortest cycle of a class among some nodes, if there is one.
func (f *finder) search(nodes []int32, c class) (best []hop) {
	connected := c
	if c.limit == single {
		connected.limit = unlimited // a path cannot return to a state without its anti-dependency
	}
	for _, part := range f.components(nodes, connected) {
		for _, s := range f.starts(part, connected) {
			exhausted := f.visits > maxVisits || f.ctx.Err() != nil
			if len(best) == 2 || exhausted && (best != nil || c.limit == single) {
				return best
			}
			if loop := f.loop(s, c, len(best)); loop != nil {
				best = loop
			}
		}
	}
	return best
}

// starts returns the transactions from which to search for a cycle. Every cycle has an edge that
// leads back to a transaction with an earlier call, so only transactions with such an edge
// qualify. Those whose edge leads back farthest are the most likely, and come first.
func (f *finder) starts(part []state, c class) []state {
	var starts []state
	back := make(map[state]int32)
	for _, s := range part {
		if s.node() >= f.transactions {
			continue
		}
		far := int32(-1)
		for at := f.first[s.node()]; at >= 0; at = f.edges[at].next {
			e := &f.edges[at]
			switch blocked, ok := c.follow(s.blocked(), e.fact); {
			case !ok || f.component[stateOf(e.to, blocked)] != f.component[s]:
			case e.to >= f.transactions: // a junction, which may lead back
				far = max(far, 0)
			case e.to < s.node():
				far = max(far, s.node()-e.to)
			}
		}
		if far >= 0 {
			starts, back[s] = append(starts, s), far
		}
	}
	slices.SortStableFunc(starts, func(a, b state) int { return int(back[b] - back[a]) })
	return starts
}

// loop runs a breadth-first search from a transaction until it returns there, and returns that
// path. Unless limit is 0, it gives up if the path is not shorter than limit. Only transactions
// count towards the length.
func (f *finder) loop(s state, c class, limit int) []hop {
	f.walks++
	layer, later := []state{s}, []state(nil)
	for steps := 1; len(layer) > 0 && (limit == 0 || steps < limit); steps++ {
		for i := 0; i < len(layer); i++ { // other nodes are added to the same layer
			from := layer[i]
			for cursor := start; ; {
				e, next, more := f.successor(from.node(), cursor)
				if !more {
					break
				}
				cursor = next
				f.visits++
				blocked, ok := c.follow(from.blocked(), e.fact)
				to, member := stateOf(e.to, blocked), stateOf(e.to, blocked && c.limit == nonadjacent)
				switch {
				case !ok || f.component[member] != f.component[s] || f.visited[to] == f.walks:
					continue
				case member == s:
					return f.path(s, arrival{from, e.key, e.fact})
				case e.to < f.transactions:
					later = append(later, to)
				default:
					layer = append(layer, to)
				}
				f.visited[to], f.came[to] = f.walks, arrival{from, e.key, e.fact}
			}
		}
		layer, later = later, layer[:0]
	}
	return nil
}

// path traces a walk back to its start, and returns only the transactions on it.
func (f *finder) path(s state, last arrival) []hop {
	var hops []hop
	for a := last; ; a = f.came[a.from] {
		if a.from.node() < f.transactions {
			hops = append(hops, hop{a.from.node(), a.key, a.fact})
			if a.from == s {
				slices.Reverse(hops)
				return hops
			}
		}
	}
}
