package placement

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func (r *rig) observe() *observation { return r.d.observe(r.now, r.state()) }

// next returns the next target of partition 1 with this target and these voters, on the way to
// goal.
func (r *rig) next(target, votersAt, goal []uint64) []uint64 {
	p := &Partition{Group: 1, Epoch: 2, Replicas: target}
	c := planner{b: r.observe(), p: p, view: &view{members: voters(votersAt...)}, goal: goal, free: func(uint64) bool { return true }}
	for _, id := range votersAt {
		if c.b.nodes[id].live() {
			c.voters = append(c.voters, id)
		} else {
			c.absent = append(c.absent, id)
		}
	}
	return c.next()
}

// Goal: PLACE-6, a step adds only as many new nodes as the group can lose; it grows and shrinks at
// once, and puts the goal's nodes first.
func TestStepsAreSmallEnoughToBeSurvived(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3, 4, 5, 6, 7, 8, 9)
	r.report(1, 2, 3, 4, 5, 6, 7, 8, 9)
	type list = []uint64
	for name, x := range map[string]struct{ target, goal, want list }{
		"there":               {list{1, 2, 3}, list{1, 2, 3}, nil},
		"one of three":        {list{1, 2, 3}, list{4, 2, 3}, list{4, 2, 3}},
		"all of three":        {list{1, 2, 3}, list{4, 5, 6}, list{4, 2, 3}},
		"all of five":         {list{1, 2, 3, 4, 5}, list{6, 7, 8, 9, 5}, list{6, 7, 5, 3, 4}},
		"one of one":          {list{1}, list{2}, list{2}},
		"all of two":          {list{1, 2}, list{3, 4}, list{3, 2}},
		"growth":              {list{1}, list{2, 1, 3}, list{2, 1, 3}},
		"growth, then others": {list{1}, list{2, 3, 4}, list{2, 3, 1}},
		"shrinking":           {list{1, 2, 3, 4, 5}, list{5}, list{5}},
		"shrinking, and one":  {list{1, 2, 3, 4, 5}, list{6, 2, 3}, list{6, 2, 3}},
		"leader":              {list{1, 2, 3}, list{2, 3, 1}, list{2, 3, 1}},
		"order of followers":  {list{1, 2, 3}, list{1, 3, 2}, nil},
	} {
		require.Equal(t, x.want, r.next(x.target, x.target, x.goal), name)
	}
	require.Nil(t, r.next(list{1, 2, 4}, list{1, 2, 3}, list{1, 5, 4}), "4 is no voter yet, 5 would be the second")
}

// Goal: removed, dead and draining nodes are replaced in this order; only nodes that reported
// recently are added, and a majority must have.
func TestLostNodesAreReplacedFirst(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3, 4, 5, 6, 7, 8)
	r.do(Drain(r.state(), 2, false))
	r.step()
	r.pass(10, 1, 2, 4, 5, 6, 8) // 3 and 7 are dead
	type list = []uint64
	require.Equal(t, list{4, 1, 2}, r.next(list{1, 2, 3}, list{1, 2, 3}, list{4, 5, 6}), "the dead one")
	require.Nil(t, r.next(list{1, 2, 4}, list{1, 2}, list{4, 5, 6}), "another fresh one would be too much")
	require.Equal(t, list{4, 5, 1}, r.next(list{1, 2, 4}, list{1, 2, 4}, list{4, 5, 6}), "the drained one")
	require.Equal(t, list{4, 1, 2}, r.next(list{1, 2, 7}, list{1, 2}, list{4, 1, 2}), "what was to be added died")
	require.Equal(t, list{5, 6, 1, 2, 4}, r.next(list{1, 2, 4, 3, 7}, list{1, 2, 4, 3, 7}, list{5, 6, 1, 2, 4}), "two of five")
	require.Equal(t, list{5, 1, 2, 7, 4}, r.next(list{1, 2, 4, 3, 7}, list{1, 2, 4, 3, 7}, list{5, 6, 1, 2, 7}),
		"of five, one that is dead stays, so the other two do not change at once")
	require.Equal(t, list{4, 1, 3}, r.next(list{1, 2, 3}, list{1, 2, 3}, list{4, 1, 3}), "the drained one, though a dead one stays")

	r.pass(4, 1, 2)
	require.Nil(t, r.next(list{1, 2, 3}, list{1, 2}, list{4, 1, 2}), "4 is silent")
	require.Nil(t, r.next(list{1, 4, 5}, list{1, 4, 5}, list{4, 1, 5}), "4 and 5 are silent")
	require.Nil(t, r.next(list{1}, list{1}, list{1, 5, 6}), "5 and 6 are silent")
	r.report(5)
	require.Nil(t, r.next(list{1}, list{1}, list{1, 5, 6}), "of 1 and 5 none could fail")
	r.report(6)
	require.Equal(t, list{1, 5, 6}, r.next(list{1}, list{1}, list{1, 5, 6}))
}

// Goal: PLACE-11, a drained node is not replaced while there are too few replicas.
func TestDrainedNodesStayUntilEnoughOthersDo(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 4}, 1, 2, 3, 4, 5)
	r.do(Drain(r.state(), 1, false))
	r.step()
	r.report(1, 3, 4)
	type list = []uint64
	require.Nil(t, r.next(list{1, 3}, list{1, 3}, list{2, 3, 4, 5}), "only one can be added yet")
	r.report(2)
	require.Equal(t, list{2, 3, 4, 1}, r.next(list{1, 3}, list{1, 3}, list{2, 3, 4, 5}))
}

// Goal: an added node is preferably of a new zone.
func TestStepsKeepZonesApart(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3, 4, 5)
	for id, zone := range map[uint64]string{1: "a", 2: "b", 3: "c", 4: "b", 5: "a"} {
		r.do(SetZone(r.state(), id, zone))
	}
	r.report(1, 2, 3, 4, 5)
	require.Equal(t, []uint64{5, 3, 2}, r.next([]uint64{1, 2, 3}, []uint64{1, 2, 3}, []uint64{4, 5, 3}))
}

// Goal: PLACE-10, a target without a live majority is replaced, though the goal keeps a dead node.
func TestTargetsWithoutMajorityAreGivenUp(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3)
	r.put(1, 1, 1, 2)
	r.leads(1, 1, 2, 0, voters(1, 2, 3))
	r.report(1, 2, 3)
	p, goal := r.state().Partition(1), []uint64{1, 3, 2}
	require.Equal(t, idle, r.observe().classify(p, goal))
	r.pass(10, 1, 3)
	require.Equal(t, blocked, r.observe().classify(p, goal), "2 is dead")
}

// Goal: PLACE-5, a target changes only with a leader and after it was reached, or if one of its
// nodes is lost.
func TestMovementsEndBeforeOthersBegin(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3, 4, 5)
	r.put(1, 1, 1, 2, 3)
	r.report(1, 2, 3, 4, 5)
	r.do(Drain(r.state(), 3, false))
	require.Empty(t, r.step(), "no leader")

	x := r.leads(1, 1, 2, 1, voters(1, 2, 3))
	x.Settled = false
	r.report(1)
	p := r.state().Partition(1)
	require.Equal(t, blocked, r.observe().classify(p, []uint64{1, 2, 4}), "3 is drained")
	require.Equal(t, idle, r.observe().classify(p, []uint64{1, 3, 4}), "2 is not, and nothing is settled")
	x.Settled = true
	r.report(1)
	first := r.write()[1]
	require.Len(t, first, 3)
	added := without(first, []uint64{1, 2})
	require.Subset(t, []uint64{4, 5}, added)

	r.do(SetZone(r.state(), 1, "a"))
	r.do(SetZone(r.state(), 2, "a"))
	require.Empty(t, r.step(), "balance can wait")
	r.report(1, 2, 3, 4, 5)
	r.do(Drain(r.state(), added[0], false))
	second := r.write()[1]
	require.Len(t, second, 3)
	require.NotContains(t, second, added[0])
	require.Equal(t, uint64(3), r.state().Partition(1).Epoch)
	require.Empty(t, r.step())
}

// Goal: a target is reached only with replicas in the current stores. Method: an initial member
// that lost its data twice.
func TestReplicaInAnotherLogIsNotTheOneThatIsWanted(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3)
	r.put(1, 1, 1, 2, 3)
	reached := func(store uint64, generation uint32) bool {
		third := voter(3, generation)
		third.Store = store
		r.leads(1, 1, 2, 1, append(voters(1, 2), third))
		r.report(1, 2, 3)
		return r.observe().reached(r.state().Partition(1))
	}
	wipe := func(store uint64) {
		r.do(Join(r.state(), withStore(3, store), true, Evidence{}))
	}
	require.True(t, reached(0, 0))
	wipe(301)
	require.False(t, reached(0, 0))
	require.True(t, reached(301, 1))
	wipe(302)
	require.False(t, reached(301, 1))
	require.True(t, reached(302, 2))
	require.False(t, reached(0, 0))
	wipe(300) // found again
	require.True(t, reached(0, 0))
}

// Goal: leadership is balanced after the replicas. Method: two partitions with the same leader.
func TestLeadersAreSpread(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 2, Replicas: 2}, 1, 2)
	r.put(1, 1, 1, 2)
	r.put(2, 1, 1, 2)
	r.leads(1, 1, 2, 1, voters(1, 2))
	r.leads(1, 2, 2, 1, voters(1, 2))
	r.report(1, 2)
	changed := r.write()
	require.Len(t, changed, 1)
	for _, nodes := range changed {
		require.Equal(t, []uint64{2, 1}, nodes)
	}
	require.Empty(t, r.step())
}

// Goal: more urgent changes come first. Method: groups of each urgency, and one slot.
func TestUrgentMovesComeFirst(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 4, Replicas: 3}, 1, 2, 3, 4, 5, 6)
	for group, nodes := range map[uint64][]uint64{1: {1, 2, 4}, 2: {1, 2, 3}, 3: {1, 2, 6}, 4: {1, 2}} {
		r.put(group, 1, nodes...)
		r.leads(1, group, 2, 1, voters(nodes...))
	}
	r.do(Drain(r.state(), 3, false))
	r.step()
	r.pass(10, 1, 2, 3, 4, 5) // 6 is dead
	b := r.observe()
	urgencies := map[uint64]urgency{
		1: b.classify(b.s.Partition(1), []uint64{1, 2, 5}), 2: b.classify(b.s.Partition(2), []uint64{1, 2, 5}),
		3: b.classify(b.s.Partition(3), []uint64{1, 2, 5}), 4: b.classify(b.s.Partition(4), []uint64{1, 2, 5}),
	}
	require.Equal(t, map[uint64]urgency{1: balance, 2: draining, 3: repair, 4: growth}, urgencies)
	require.Equal(t, leadership, b.classify(b.s.Partition(1), []uint64{2, 1, 4}))
	require.Equal(t, idle, b.classify(b.s.Partition(1), []uint64{1, 4, 2}))
	require.True(t, slices.IsSorted([]urgency{blocked, repair, growth, draining, balance, leadership, idle}))

	r.d.cfg.MaxMoves = 1
	moved := r.write()
	delete(moved, MetaGroup)
	require.Len(t, moved, 1)
	require.Contains(t, moved, uint64(3))
}
