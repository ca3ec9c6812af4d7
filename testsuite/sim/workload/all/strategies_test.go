package all_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Goal: with each strategy a plan is a function of its seed and its parents, can be executed, and
// is fair (EXPLORE-2). Method: seeds of both kinds of clusters, and generations of mutations.
func TestEveryStrategyMakesSoundPlans(t *testing.T) {
	testsize.Require(t, testsize.Full)
	property.Check(t, func(t *rapid.T) {
		seed := rapid.Uint64Range(0, 1<<50).Draw(t, "seed")
		sharded := rapid.Bool().Draw(t, "sharded")
		draws := []func() *plan.Plan{
			func() *plan.Plan { return plan.DrawFocused(seed, sharded) },
			func() *plan.Plan { return plan.DrawRanked(seed, sharded) },
			func() *plan.Plan {
				p := plan.Swarm(seed, sharded)
				for generation := range uint64(5) {
					p = plan.Mutate(seed+generation, p, plan.DrawRanked(seed+generation, sharded))
				}
				return p
			},
		}
		for _, draw := range draws {
			p := draw()
			require.NoError(t, p.Validate())
			require.NoError(t, p.Fair())
			require.Equal(t, sharded, p.Sharded())
			require.True(t, reflect.DeepEqual(p, draw()))
		}
	})
}

// Goal: a focused plan has mostly one class of faults, a ranked one always ranks its links. Method:
// many seeds, of which few may fall back to the swarm.
func TestStrategiesDoWhatTheySay(t *testing.T) {
	focused, ranked := 0, 0
	const seeds = 200
	for seed := range uint64(seeds) {
		of := make(map[plan.Class]int)
		p := plan.DrawFocused(seed, seed%2 == 0)
		for i := range p.Faults {
			of[p.Faults[i].Kind.Class]++
		}
		for _, n := range of {
			if 2*n > len(p.Faults) {
				focused++
			}
		}
		r := plan.DrawRanked(seed, seed%2 == 0)
		var end time.Duration
		for i := range r.Faults {
			if f := &r.Faults[i]; f.Kind == plan.RankLinks && f.At == end {
				end += f.For
			}
		}
		if end == r.HealAt {
			ranked++
		}
	}
	require.Greater(t, focused, seeds*2/3)
	require.Greater(t, ranked, seeds*4/5)
}

// Goal: a mutation keeps most of a plan, and does not change its parent. Method: what parents and
// children of many seeds have in common.
func TestMutationsAreSmall(t *testing.T) {
	common, all := 0, 0
	for seed := range uint64(100) {
		parent, other := plan.Draw(seed), plan.Draw(seed+1000)
		before := encoded(t, parent)
		child := plan.Mutate(seed+5000, parent, other)
		require.True(t, before == encoded(t, parent))
		require.False(t, before == encoded(t, child), "seed %d", seed)
		for i := range parent.Faults {
			all++
			for j := range child.Faults {
				if child.Faults[j].At == parent.Faults[i].At && child.Faults[j].Kind == parent.Faults[i].Kind {
					common++
					break
				}
			}
		}
	}
	require.Greater(t, common, all/2)
}

// Goal: no kind is in the class of the network by mistake. Method: those that are.
func TestKindsOfTheNetwork(t *testing.T) {
	var network []plan.FaultKind
	for _, k := range plan.Kinds() {
		if k.Class == plan.ClassNetwork {
			network = append(network, k)
		}
	}
	require.ElementsMatch(t, []plan.FaultKind{
		plan.Isolate, plan.Split, plan.OneWay, plan.Bridge, plan.Ring, plan.Clog, plan.Swizzle, plan.Throttle, plan.RankLinks, plan.ForgedOrder, plan.LoseMessages, plan.DelayMessages, plan.ReplayMessages, plan.Outsider,
	}, network)
}

// Goal: each kind has a class, and Without removes just that class. Method: plans with all kinds.
func TestWithoutTakesAwayOneClass(t *testing.T) {
	seen := make(map[plan.Class]bool)
	for seed := range uint64(100) {
		p := plan.Swarm(seed, seed%2 == 0)
		for _, class := range plan.Classes() {
			q := p.Without(class)
			require.NoError(t, q.Validate())
			gone := 0
			for i := range p.Faults {
				if p.Faults[i].Kind.Class == class {
					gone++
					seen[class] = true
				}
			}
			require.Len(t, q.Faults, len(p.Faults)-gone)
			for i := range q.Faults {
				require.NotEqual(t, class, q.Faults[i].Kind.Class)
			}
		}
	}
	require.Len(t, seen, len(plan.Classes()))
}

// More clients than sessions would make no progress, which the liveness oracle reports.
func TestMutationsKeepRoomForTheSessions(t *testing.T) {
	parent, other := plan.Swarm(1, false), plan.Swarm(2, false)
	parent.Settings.MaxSessions, other.Settings.MaxSessions = 64, 8
	for seed := range uint64(60) {
		require.Equal(t, 64, plan.Mutate(seed, parent, other).Settings.MaxSessions, "seed %d", seed)
	}
}
