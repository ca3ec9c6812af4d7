package plan

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Goal: a correct cluster survives what overtime adds to a plan (PLAN-2, PLAN-4). Method: each
// fault of some drawn plans is replaced by its repeats, and the interruption is added.
func TestRepeatsKeepAPlanFair(t *testing.T) {
	for seed := range uint64(120) {
		p := Swarm(seed/2, seed%2 == 1)
		require.Positive(t, p.Overtime)
		q := p.Clone()
		q.Faults = nil
		for i := range p.Faults {
			f := &p.Faults[i]
			if f.Kind.Changes() {
				q.Faults = append(q.Faults, *f)
				continue
			}
			repeats := p.Repeat(f, 0, i%4, f.At)
			require.Equal(t, f.Kind, repeats[0].Kind)
			if p.Sharded() && p.lost() > 0 {
				require.Less(t, repeats[0].For, p.Sharding.DeadAfter)
			}
			q.Faults = append(q.Faults, repeats...)
		}
		if f := p.Interruption(); f != nil {
			q.Faults = append(q.Faults, *f)
		}
		q.SortFaults()
		require.NoError(t, q.Validate(), "seed %d", seed)
		require.NoError(t, q.Fair(), "seed %d", seed)
	}
}

// Goal: a mutation plans no fault for a time at which it would never begin. Method: mutations with
// pieces of other plans, which may be longer.
func TestMutatedFaultsBeginBeforeHealing(t *testing.T) {
	parent, other := Swarm(1, false), Swarm(2, false)
	if parent.HealAt > other.HealAt {
		parent, other = other, parent
	}
	for seed := range uint64(60) {
		p := Mutate(seed, parent, other)
		for _, f := range p.Faults {
			require.Less(t, f.At, p.HealAt, "seed %d", seed)
		}
	}
}

// Goal: a fault that may destroy a node's data never hits a second node. Method: the repeat of one
// that was aimed at the leader, and hit node 3.
func TestARepeatThatLosesDataKeepsItsTarget(t *testing.T) {
	p := &Plan{Nodes: 3, Settings: ServerSettings()}
	for earlier := range 6 {
		f := p.Repeat(&Fault{Kind: Misdirect, Leader: true, Targets: []int{1}, Param: 32}, 3, earlier, 0)[0]
		require.False(t, f.Leader)
		require.Equal(t, []int{3}, f.Targets)
	}
}
