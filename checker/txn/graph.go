package txn

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// fact is a kind of reason why one transaction comes before another.
type fact uint8

const (
	ww fact = 1 << iota
	wr
	rw
	// rt is real time. Combined with another kind, it marks a fact that holds only if the level
	// respects real time.
	rt
	// implied marks a ww that holds unless the history has a G-single cycle, so that it is a fact
	// only from snapshot isolation on.
	implied
	// still is a ww that follows from a later read, which still saw the second write.
	still = ww | implied | rt
	// through is an edge that continues the fact of the edge before it.
	through fact = 0
)

// graph has an edge for each fact. Its nodes are the transactions, then the time nodes, then the
// junctions. A junction stands for all the edges between two groups of transactions.
//
// Real time is a chain of time nodes, one before each call that follows a return. A transaction
// has an edge to the first time node after its return. Each time node has edges to the next time
// node, and to the transactions that began between the two.
type graph struct {
	transactions int32
	times        int32
	// first is the first edge of each node, or -1.
	first []int32
	edges []edge
	// after is the time node before each transaction's call, and leads is the time node after its
	// return. Each is -1 if there is no such node.
	after, leads []int32
	// begins holds the first transaction after each time node, followed by the number of
	// transactions.
	begins []int32
}

// allowed reports whether a fact consists only of the given kinds.
func (f fact) allowed(kinds fact) bool { return f&^kinds == 0 }

type edge struct {
	to, next int32
	key      int32
	fact     fact
}

func newGraph(txns []txn) *graph {
	n := len(txns)
	g := &graph{transactions: int32(n), after: make([]int32, n), leads: make([]int32, n), edges: make([]edge, 0, 4*n)}
	type end struct {
		at  int64
		txn int32
	}
	ends := make([]end, 0, n)
	for i := range txns {
		g.leads[i] = -1
		if txns[i].part && txns[i].ret != history.Never {
			ends = append(ends, end{txns[i].ret, int32(i)})
		}
	}
	slices.SortFunc(ends, func(a, b end) int { return int(min(max(a.at-b.at, -1), 1)) })
	current, passed := int32(-1), 0
	for i := range txns {
		from := passed
		for passed < len(ends) && ends[passed].at < txns[i].call {
			g.leads[ends[passed].txn] = current + 1
			passed++
		}
		if passed > from {
			current++
			g.begins = append(g.begins, int32(i))
		}
		g.after[i] = current
	}
	g.times = current + 1
	g.begins = append(g.begins, g.transactions)
	g.first = slices.Repeat([]int32{-1}, n+int(g.times))
	return g
}

// add adds a fact, unless it relates a transaction to itself.
func (g *graph) add(from, to int32, f fact, key int32) {
	if from != to {
		g.edges = append(g.edges, edge{to: to, next: g.first[from], key: key, fact: f})
		g.first[from] = int32(len(g.edges) - 1)
	}
}

// clone returns a graph to which facts can be added without changing g.
func (g *graph) clone() *graph {
	c := *g
	c.first, c.edges = slices.Clone(g.first), slices.Clip(g.edges)
	return &c
}

func (g *graph) junction() int32 {
	g.first = append(g.first, -1)
	return int32(len(g.first) - 1)
}

// start is the cursor of a node's first edge, for successor.
const start int32 = -1

// successor returns an edge of a node and the cursor of the next one; ok is false at the end.
func (g *graph) successor(node, cursor int32) (e edge, next int32, ok bool) {
	if at := node - g.transactions; at >= 0 && at < g.times { // a time node
		switch i := cursor - start; {
		case i > 0 && g.begins[at]+i-1 < g.begins[at+1]:
			return edge{to: g.begins[at] + i - 1, fact: through}, cursor + 1, true
		case i == 0 && at+1 < g.times:
			return edge{to: node + 1, fact: through}, cursor + 1, true
		case i == 0:
			return g.successor(node, cursor+1)
		}
		return e, cursor, false
	}
	if cursor == start {
		cursor = 0
		if node < g.transactions && g.leads[node] >= 0 {
			return edge{to: g.transactions + g.leads[node], fact: rt}, cursor, true
		}
	}
	// A later cursor is the index of the previous edge plus 1, or 0 before the first edge.
	at := g.first[node]
	if cursor > 0 {
		at = g.edges[cursor-1].next
	}
	if at < 0 {
		return e, cursor, false
	}
	return g.edges[at], at + 1, true
}
