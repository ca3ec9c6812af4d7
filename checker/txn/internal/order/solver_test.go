package order_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/txn/internal/order"
	"github.com/stretchr/testify/require"
)

// atom is a literal in a form that the test can evaluate: a before b, or, if b is -1, that the flag
// of a has a value.
type atom struct {
	a, b int32
	set  bool
}

func (x atom) literal() order.Literal {
	switch {
	case x.b >= 0:
		return order.Before(x.a, x.b)
	case x.set:
		return order.Flag(x.a)
	}
	return order.Flag(x.a).Not()
}

type formula struct {
	edges [][2]int32
	// clauses are disjunctions of conjunctions.
	clauses [][][]atom
}

const nodes, flags = 5, 2

func randomFormula(rng *rand.Rand) (f formula) {
	for range rng.IntN(4) {
		f.edges = append(f.edges, [2]int32{rng.Int32N(nodes), rng.Int32N(nodes)})
	}
	for range 3 + rng.IntN(15) {
		c := make([][]atom, 2+rng.IntN(2))
		for i := range c {
			for range 1 + rng.IntN(3)*rng.IntN(2) {
				x := atom{a: rng.Int32N(nodes), b: rng.Int32N(nodes)}
				if rng.IntN(5) == 0 {
					x = atom{a: rng.Int32N(flags), b: -1, set: rng.IntN(2) == 0}
				}
				c[i] = append(c[i], x)
			}
		}
		f.clauses = append(f.clauses, c)
	}
	return f
}

// violated returns the index of a clause that is false, or -1.
func (f formula) violated(holds func(atom) bool) int {
	return slices.IndexFunc(f.clauses, func(c [][]atom) bool {
		return !slices.ContainsFunc(c, func(all []atom) bool {
			return !slices.ContainsFunc(all, func(x atom) bool { return !holds(x) })
		})
	})
}

// satisfiable tries all orders that extend a prefix, with all values of the flags.
func (f formula) satisfiable(prefix []int32) bool {
	for n := range int32(nodes) {
		if !slices.Contains(prefix, n) && f.satisfiable(append(prefix, n)) {
			return true
		}
	}
	before := func(a, b int32) bool { return slices.Index(prefix, a) < slices.Index(prefix, b) }
	if len(prefix) < nodes || slices.ContainsFunc(f.edges, func(e [2]int32) bool { return !before(e[0], e[1]) }) {
		return false
	}
	for set := range 1 << flags {
		holds := func(x atom) bool { return x.b >= 0 && before(x.a, x.b) || x.b < 0 && x.set == (set>>x.a&1 == 1) }
		if f.violated(holds) < 0 {
			return true
		}
	}
	return false
}

// solve passes violated clauses to a solver until none is left.
func (f formula) solve(t *testing.T) (s *order.Solver, satisfied bool) {
	b := budget.New(t.Context(), 1<<20, 0, nil)
	s = order.New(nodes, func(list []int32, node int32) []int32 {
		for _, e := range f.edges {
			if e[0] == node {
				list = append(list, e[1])
			}
		}
		return list
	}, []int32{3, 1}, b)
	for s != nil {
		for _, e := range f.edges {
			require.Less(t, s.Position(e[0]), s.Position(e[1]))
		}
		i := f.violated(func(x atom) bool { return s.Holds(x.literal()) })
		if i < 0 {
			return s, true
		}
		var literals []order.Literal
		for _, all := range f.clauses[i] {
			var parts []order.Literal
			for _, x := range all {
				parts = append(parts, x.literal())
			}
			literals = append(literals, s.And(parts...))
		}
		before := slices.Clone(s.Nodes())
		if !s.Satisfy(f.clauses[i][0][0].a, slices.Values(literals)) {
			break
		}
		unchanged := s.Changed()
		require.Equal(t, before[:unchanged], s.Nodes()[:unchanged])
	}
	require.NoError(t, b.Err())
	return s, false
}

// Goal: ORD-1, ORD-2 and ORD-3, the solver agrees with the definition, and the clauses within its
// core are enough for the contradiction. Method: random formulas against trying all orders.
func TestSolverAgreesWithTryingAllOrders(t *testing.T) {
	const formulas = 2000
	refuted := 0
	for seed := range uint64(formulas) {
		f := randomFormula(rand.New(rand.NewPCG(seed, 1)))
		s, satisfied := f.solve(t)
		require.Equal(t, f.satisfiable(nil), satisfied, "seed %d", seed)
		if satisfied || s == nil {
			continue
		}
		refuted++
		require.True(t, s.Refuted())
		core := s.Core()
		outside := func(all []atom) bool {
			return !slices.ContainsFunc(all, func(x atom) bool { return x.a == x.b }) &&
				slices.ContainsFunc(all, func(x atom) bool { return !slices.Contains(core, x.a) || x.b >= 0 && !slices.Contains(core, x.b) })
		}
		f.clauses = slices.DeleteFunc(f.clauses, func(c [][]atom) bool { return slices.ContainsFunc(c, outside) })
		require.False(t, f.satisfiable(nil), "seed %d", seed)
	}
	require.Greater(t, refuted, formulas/10)
	require.Less(t, refuted, formulas*9/10)
}
