package interp_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/spec/interp"
)

// Goal: the appended state depends on the vars, and not on the order of the steps (INTERP-5).
func TestEqualMachinesAppendEqualStates(t *testing.T) {
	p := compile(t, election)
	after := func(voters ...interp.Value) []interp.Value {
		m := p.Start(electionBackground())
		for _, n := range voters {
			require.Empty(t, m.Take(p.Step("Vote"), n, 1))
		}
		return m.AppendState(nil)
	}
	require.Equal(t, after(1, 2, 3, 4, 5), after(4, 2, 5, 1, 3))
	require.NotEqual(t, after(1, 2, 3), after(1, 2, 4))
}

// Goal: LoadState replaces all of the state, including what a quantifier ranges over (INTERP-3).
func TestLoadStateReplacesTheState(t *testing.T) {
	p := compile(t, `
		(var edge ((a Int) (b Int)) Bool false)
		(var edges () Int 0)
		(step Add ((a Int) (b Int)) (set (edge a b) true) (set edges (+ edges 1)))
		(step Leave ((a Int)) (guard has-edge (exists ((b Int)) (and (edge a b) (> b 0)))))`)
	saved, m := p.Start(interp.Background{}), p.Start(interp.Background{})
	saved.Take(p.Step("Add"), 1, 2)
	m.Take(p.Step("Add"), 3, 4)
	m.Take(p.Step("Add"), 3, 5)

	require.Equal(t, []interp.Value{7}, m.LoadState(append(saved.AppendState(nil), 7)))
	require.Equal(t, saved.AppendState(nil), m.AppendState(nil))
	require.EqualValues(t, 1, m.Get(p.Variable("edges")))
	require.Empty(t, m.Take(p.Step("Leave"), 1))
	require.Equal(t, "has-edge", m.Take(p.Step("Leave"), 3))

	// A step after loading changes what is appended, and loading again takes it back.
	m.Take(p.Step("Add"), 3, 4)
	require.NotEqual(t, saved.AppendState(nil), m.AppendState(nil))
	m.Take(p.Step("Add"), 3, 5)
	m.LoadState(saved.AppendState(nil))
	require.Equal(t, "has-edge", m.Take(p.Step("Leave"), 3))
}
