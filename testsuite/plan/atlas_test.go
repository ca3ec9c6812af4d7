package plan

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
)

// worlds are all sets of voters that may be in effect, as bit sets.
type worlds map[uint]bool

// close adds what the changes under way may make of them.
func (w worlds) close(leaving, entering map[int]int) {
	for grown := true; grown; {
		grown = false
		for c := range w {
			for n := 1; n <= 6; n++ {
				for _, next := range []struct {
					may bool
					to  uint
				}{{leaving[n] > 0, c &^ (1 << n)}, {entering[n] > 0, c | 1<<n}} {
					if next.may && !w[next.to] {
						w[next.to], grown = true, true
					}
				}
			}
		}
	}
}

// keep leaves only the worlds in which node n votes, or does not.
func (w worlds) keep(n int, votes bool) {
	for c := range w {
		if (c>>n&1 == 1) != votes {
			delete(w, c)
		}
	}
}

func (w worlds) requireSafe(t *rapid.T, lost map[int]bool) {
	for c := range w {
		good, bad := 0, 0
		for n := 1; n <= 6; n++ {
			switch {
			case c>>n&1 == 0:
			case lost[n]:
				bad++
			default:
				good++
			}
		}
		require.Greater(t, good, bad, "voters %b, lost %v", c, lost)
	}
}

// Goal: whatever the atlas permits, and whichever of the pending changes take effect, most voters
// keep their copy (PLAN-5). Method: rapid, against a model with all possible sets of voters.
func TestTheAtlasKeepsAMajorityIntact(t *testing.T) {
	property.Check(t, func(rt *rapid.T) {
		p := &Plan{Nodes: rapid.IntRange(1, 5).Draw(rt, "nodes"), Spares: 1}
		if p.Nodes >= 3 && rapid.Bool().Draw(rt, "dead") {
			p.StayDead = []int{1}
		}
		a, all, lost := NewAtlas(p), worlds{}, make(map[int]bool)
		for _, n := range p.StayDead {
			lost[n] = true
		}
		all[1<<(p.Nodes+1)-2] = true
		leaving, entering := make(map[int]int), make(map[int]int)
		for range rapid.IntRange(1, 25).Draw(rt, "steps") {
			n := rapid.IntRange(1, p.Machines()).Draw(rt, "node")
			switch rapid.SampledFrom([]string{"lose", "leave", "left", "enter", "entered"}).Draw(rt, "step") {
			case "lose":
				if a.Lose(n) {
					lost[n] = true
				}
			case "leave":
				if a.Begin(Step{Do: Remove, Node: n}) {
					leaving[n]++
				}
			case "enter":
				if a.Begin(Step{Do: Add, Node: n}) {
					entering[n]++
				}
			case "left":
				if leaving[n] > 0 {
					a.Finish(Step{Do: Remove, Node: n})
					all.keep(n, false)
					leaving[n]--
				}
			case "entered":
				if entering[n] > 0 {
					a.Finish(Step{Do: Add, Node: n})
					all.keep(n, true)
					entering[n]--
				}
			}
			all.close(leaving, entering)
			all.requireSafe(rt, lost)
		}
	})
}

// Goal: the atlas does not forbid too much. Method: what must be permitted with three nodes, and
// what must not.
func TestTheAtlasAllowsWhatIsSurvived(t *testing.T) {
	a := NewAtlas(&Plan{Nodes: 3, Spares: 1})
	require.True(t, a.Lose(1))
	require.True(t, a.Lose(1), "again")
	require.False(t, a.Lose(2))
	require.False(t, a.Begin(Step{Do: Remove, Node: 2}))
	require.True(t, a.Begin(Step{Do: Remove, Node: 1}))
	a.Finish(Step{Do: Remove, Node: 1})
	require.True(t, a.Lose(1), "it is none of the voters")
	require.False(t, a.Lose(2))
	require.True(t, a.Begin(Step{Do: Add, Node: 4}))
	require.False(t, a.Lose(2), "not yet a voter")
	a.Finish(Step{Do: Add, Node: 4})
	require.True(t, a.Lose(2))
	a.Spare(2)
	require.True(t, a.Begin(Step{Do: Remove, Node: 2}))
	require.True(t, a.Begin(Step{Do: Add, Node: 1}), "two good ones remain")
	require.False(t, a.Begin(Step{Do: Remove, Node: 3}))
}

func TestTheAtlasKnowsTheMembers(t *testing.T) {
	a := NewAtlas(&Plan{Nodes: 3, Spares: 2})
	before := a.Members()
	for _, step := range []Step{
		{Do: Add, Node: 4, Learner: true},
		{Do: Add, Node: 5, Learner: true},
		{Do: Promotion, Node: 5},
		{Do: Demotion, Node: 1},
		{Do: Remove, Node: 2},
		{Do: Transfer},
	} {
		require.True(t, a.Begin(step))
		a.Finish(step)
	}
	require.Equal(t, map[int]bool{1: false, 3: true, 4: false, 5: true}, a.Members().Voter)
	require.Equal(t, map[int]bool{1: true, 2: true, 3: true}, before.Voter)
	require.True(t, a.Lose(4), "a learner")
	require.False(t, a.Lose(5), "one of two voters")
}
