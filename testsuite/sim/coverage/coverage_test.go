package coverage_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/coverage"
)

func seen(p *plan.Plan) (coverage.Seen, uint64) {
	s := make(coverage.Seen)
	return s, sim.Execute(p, sim.Options{Seen: s}).TraceHash
}

// Goal: watching changes nothing, and its result is a function of the plan (COVER-1, COVER-2).
// Method: runs of both kinds, watched twice and once not.
func TestWatchingChangesNothing(t *testing.T) {
	for seed := range uint64(6) {
		p := plan.Draw(seed)
		if seed%2 == 0 {
			p = plan.DrawSharded(seed)
		}
		a, hash := seen(p)
		b, again := seen(p)
		require.Equal(t, a, b)
		require.NotEmpty(t, a)
		require.Equal(t, hash, again)
		require.Equal(t, sim.Execute(p, sim.Options{}).TraceHash, hash)
	}
}

// Goal: a state does not depend on the numbers of nodes. Method: cut off node 1, and node 3: the
// states have most in common, although the runs differ.
func TestNamesDoNotCount(t *testing.T) {
	testsize.Require(t, testsize.Full)
	cut := func(node int) coverage.Seen {
		all := make(coverage.Seen)
		for seed := range uint64(12) {
			p := plan.Draw(3)
			p.Seed, p.Nodes, p.Spares, p.StayDead, p.Settings.Priorities, p.Upgrade = seed, 3, 0, nil, nil, nil
			p.Faults = []plan.Fault{{At: p.HealAt / 8, For: p.HealAt, Kind: plan.Isolate, Targets: []int{node}}}
			require.NoError(t, p.Validate())
			s, _ := seen(p)
			for state := range s {
				all[state] = struct{}{}
			}
		}
		return all
	}
	one, three := cut(1), cut(3)
	common := 0
	for state := range one {
		if _, ok := three[state]; ok {
			common++
		}
	}
	require.Greater(t, 3*common, len(one))
}

// Goal: more faults lead to more states. Method: the same plan with all its faults and with none.
func TestFaultsLeadToMoreStates(t *testing.T) {
	testsize.Require(t, testsize.Full)
	with, without := 0, 0
	for seed := range uint64(10) {
		p := plan.Draw(seed)
		s, _ := seen(p)
		with += len(s)
		p.Faults = nil
		s, _ = seen(p)
		without += len(s)
	}
	require.Greater(t, with, 2*without)
}

// Goal: maps only grow, can be merged in any order and twice, and survive encoding (COVER-3).
// Method: random sets in two maps.
func TestMapsAddUp(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		sets := rapid.SliceOfN(rapid.SliceOfN(rapid.Uint64(), 0, 20), 1, 5).Draw(t, "sets")
		var whole coverage.Map
		parts := make([]coverage.Map, len(sets))
		for i, states := range sets {
			s := make(coverage.Seen)
			for _, state := range states {
				s[state] = struct{}{}
			}
			fresh := parts[i].Add(s)
			require.LessOrEqual(t, whole.Add(s), fresh)
			require.Zero(t, whole.Add(s))
		}
		var merged coverage.Map
		for _, i := range rapid.Permutation([]int{0, 1, 2, 3, 4}).Draw(t, "order") {
			if i < len(parts) {
				merged.Merge(&parts[i])
				merged.Merge(&parts[i])
			}
		}
		require.True(t, whole == merged)
		text, err := merged.MarshalText()
		require.NoError(t, err)
		var read coverage.Map
		require.NoError(t, read.UnmarshalText(text))
		require.True(t, whole == read)
	})
}

// Goal: the number of states is estimated well although some share a cell. Method: as many states
// as cells.
func TestStatesAreEstimated(t *testing.T) {
	testsize.Require(t, testsize.Full)
	var m coverage.Map
	const n = 1 << 22
	s := make(coverage.Seen, n)
	for i := range uint64(n) {
		s[i*0x9e3779b97f4a7c15^i*i*0xbf58476d1ce4e5b9>>7] = struct{}{}
	}
	m.Add(s)
	require.InEpsilon(t, len(s), m.States(), 0.02)
}

// Goal: an invalid map is refused. Method: other text, and a truncated map.
func TestBadMapsAreRefused(t *testing.T) {
	var m coverage.Map
	require.ErrorContains(t, m.UnmarshalText([]byte("*")), "no map")
	require.Error(t, m.UnmarshalText(nil))
	text, err := m.MarshalText()
	require.NoError(t, err)
	require.Error(t, m.UnmarshalText(text[:len(text)/2]))
}
