package raftcheck

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/spec"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// universe is a random tree of logs, and all sets of a few replicas.
type universe struct {
	sets    *sets
	logs    *logs
	domains map[string][]interp.Value
	// lists has the entries of each log.
	lists map[logValue][]entry
}

func drawUniverse(t *rapid.T, maxLogs int) *universe {
	u := &universe{sets: newSets(), domains: map[string][]interp.Value{"Log": {emptyLog}}, lists: map[logValue][]entry{emptyLog: nil}}
	replicas := rapid.IntRange(1, 4).Draw(t, "replicas")
	for n := range replicas + 1 {
		u.domains["Replica"] = append(u.domains["Replica"], replicaValue(n))
	}
	for mask := range 1 << replicas {
		var members []replicaValue
		for n := range replicas {
			if mask>>n&1 == 1 {
				members = append(members, replicaValue(n+1))
			}
		}
		u.domains["Set"] = append(u.domains["Set"], u.sets.of(members))
	}
	drawConfig := func() *config {
		voters := rapid.SampledFrom(u.domains["Set"])
		return &config{voters.Draw(t, "new voters"), voters.Draw(t, "old voters")}
	}
	u.logs = newLogs(rapid.Uint64Range(0, 1).Draw(t, "founding entries"), *drawConfig())
	for range rapid.IntRange(1, maxLogs).Draw(t, "logs") {
		// Most logs extend the newest one, so that some get long.
		all := u.domains["Log"]
		parent := all[len(all)-1]
		if rapid.IntRange(0, 3).Draw(t, "branch") == 0 {
			parent = rapid.SampledFrom(all).Draw(t, "parent")
		}
		e := entry{term: rapid.Uint64Range(1, 3).Draw(t, "term"), hash: rapid.Uint64Range(0, 2).Draw(t, "hash")}
		var c *config
		if e.hash == 0 {
			c = drawConfig()
		}
		x := u.logs.extend(parent, e, c)
		if _, known := u.lists[x]; !known {
			u.domains["Log"] = append(all, x)
		}
		u.lists[x] = append(slices.Clone(u.lists[parent]), e)
	}
	return u
}

// Goal: the prover and the interpreter mean the same by logs and sets (RCHK-4). Method: evaluate
// each axiom on all values of random universes.
func TestTheBackgroundSatisfiesTheAxioms(t *testing.T) {
	s := spec.Raft()
	require.NotEmpty(t, s.Axioms)
	property.Check(t, func(t *rapid.T) {
		u := drawUniverse(t, 12)
		for _, axiom := range s.Axioms {
			holds, err := interp.Holds(s, axiom.Name, background(u.sets, u.logs), u.domains)
			require.NoError(t, err)
			require.True(t, holds, axiom.Name)
		}
	})
}

// Goal: the test of the axioms can fail. Method: replace one function by a plausible wrong one.
func TestTheAxiomsRejectAWrongBackground(t *testing.T) {
	type v = interp.Value
	u := &universe{sets: newSets()}
	one, two, both := u.sets.of([]v{1}), u.sets.of([]v{2}), u.sets.of([]v{1, 2})
	u.logs = newLogs(0, config{both, both})
	a, b := u.logs.extend(emptyLog, entry{term: 1}, nil), u.logs.extend(emptyLog, entry{term: 2}, &config{one, both})
	domains := map[string][]v{"Replica": {0, 1, 2}, "Set": {one, two, both}, "Log": {emptyLog, a, b, u.logs.extend(a, entry{term: 3}, nil)}}
	for _, wrong := range []struct {
		function, axiom string
		is              interp.Function
	}{
		{"majority", "majorities-overlap", func(set, voters, _ v) v {
			return interp.Bool(2*len(u.sets.members[set]) >= len(u.sets.members[voters]))
		}},
		{"prefix", "prefix-shorter", func(a, b, _ v) v { return interp.Bool(u.logs.length(a) <= u.logs.length(b)) }},
		{"extends", "extension-by-one", func(a, b, _ v) v { return interp.Bool(a != b && u.logs.isPrefix(b, a)) }},
		{"commonPrefix", "common-prefix-longest", func(_, _, _ v) v { return emptyLog }},
		{"configs", "same-config", func(_, _, _ v) v { return 0 }},
	} {
		b := background(u.sets, u.logs)
		b.Functions[wrong.function] = wrong.is
		holds, err := interp.Holds(spec.Raft(), wrong.axiom, b, domains)
		require.NoError(t, err)
		require.False(t, holds, "%s with a wrong %s", wrong.axiom, wrong.function)
	}
}

// Goal: the tree of logs behaves as lists do. Method: compare it with slices, on logs that are long
// enough to have jumps.
func TestLogsAreLists(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		u := drawUniverse(t, 100)
		founding := u.logs.length(emptyLog)
		anyLog := rapid.SampledFrom(u.domains["Log"])
		for range 20 {
			a, b := anyLog.Draw(t, "a"), anyLog.Draw(t, "b")
			x, y := u.lists[a], u.lists[b]
			common := 0
			for common < min(len(x), len(y)) && x[common] == y[common] {
				common++
			}
			require.Equal(t, slices.Equal(x, y), a == b)
			require.Equal(t, founding+uint64(len(x)), u.logs.length(a))
			require.Equal(t, common == len(x), u.logs.isPrefix(a, b))
			require.True(t, slices.Equal(x[:common], u.lists[u.logs.commonPrefix(a, b)]))
			n := rapid.IntRange(0, len(x)+1).Draw(t, "n")
			require.True(t, slices.Equal(x[:min(n, len(x))], u.lists[u.logs.upTo(a, founding+uint64(n))]))
		}
	})
}
