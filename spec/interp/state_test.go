package interp_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// graph has quantifiers over both arguments of a var. They call visit for each value they try.
const graph = `
(function visit (Int) Bool)
(var edge ((a Int) (b Int)) Bool false)
(step Set ((a Int) (b Int) (present Bool)) (set (edge a b) present))
(step From ((a Int)) (guard all (forall ((b Int)) (=> (and (edge a b) (visit b)) true))))
(step To ((b Int)) (guard none (not (exists ((a Int)) (and (edge a b) (not (visit a)))))))`

// Goal: a quantifier sees exactly the true entries, also after Forget and LoadState, and copies are
// independent (INTERP-3). Method: compare machines with maps under random operations.
func TestQuantifiersSeeTheTrueEntries(t *testing.T) {
	p := compile(t, graph)
	edge := p.Variable("edge")
	property.Check(t, func(t *rapid.T) {
		var visited []interp.Value
		background := interp.Background{Functions: map[string]interp.Function{
			"visit": func(a, _, _ interp.Value) interp.Value { visited = append(visited, a); return 1 },
		}}
		machines := []*interp.Machine{p.Start(background)}
		models, node := []map[[2]interp.Value]bool{{}}, rapid.Int64Range(0, 2)
		for range 60 {
			i, a, b := rapid.IntRange(0, len(machines)-1).Draw(t, "machine"), node.Draw(t, "a"), node.Draw(t, "b")
			m, model := machines[i], models[i]
			require.Equal(t, interp.Bool(model[[2]interp.Value{a, b}]), m.Get(edge, a, b))
			var want []interp.Value
			for other := range interp.Value(3) {
				if model[[2]interp.Value{a, other}] {
					want = append(want, other)
				}
				if model[[2]interp.Value{other, b}] {
					want = append(want, other)
				}
			}
			visited = nil
			require.Empty(t, m.Take(p.Step("From"), a)+m.Take(p.Step("To"), b))
			require.ElementsMatch(t, want, visited)

			switch op := rapid.SampledFrom([]string{"add", "add", "add", "remove", "forget", "copy"}).Draw(t, "op"); op {
			case "copy":
				copied := p.Start(background)
				copied.LoadState(m.AppendState(nil))
				machines, models = append(machines, copied), append(models, maps.Clone(model))
			case "forget":
				m.Forget(edge, a, b)
				delete(model, [2]interp.Value{a, b})
			default:
				require.Empty(t, m.Take(p.Step("Set"), a, b, interp.Bool(op == "add")))
				model[[2]interp.Value{a, b}] = op == "add"
			}
		}
	})
}

// Goal: an entry that has its initial value again takes no memory, and a quantifier does not try
// it (INTERP-3). Method: AppendState lists the entries that are stored.
func TestResetEntriesAreFreed(t *testing.T) {
	p := compile(t, graph)
	m := p.Start(interp.Background{Functions: map[string]interp.Function{"visit": func(_, _, _ interp.Value) interp.Value { return 1 }}})
	empty := m.AppendState(nil)
	m.Take(p.Step("Set"), 1, 2, 1)
	m.Take(p.Step("Set"), 1, 3, 1)
	require.Greater(t, len(m.AppendState(nil)), len(empty))
	m.Take(p.Step("Set"), 1, 2, 0)
	m.Forget(p.Variable("edge"), 1, 3)
	require.Equal(t, empty, m.AppendState(nil))
}

func BenchmarkTake(b *testing.B) {
	p := compile(b, election)
	m, win := p.Start(electionBackground()), p.Step("Win")
	for n := range interp.Value(3) {
		m.Take(p.Step("Vote"), n+1, 1)
	}
	b.ReportAllocs()
	for b.Loop() {
		m.Take(win, 1, 0b111)
	}
}
