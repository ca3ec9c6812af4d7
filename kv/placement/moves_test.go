package placement

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// drainRig is a cluster with partitions on nodes 1 to 3, led by 1 and 2, while 3 is drained.
func drainRig(t *testing.T, partitions int, others ...uint64) *rig {
	ids := append([]uint64{1, 2, 3}, others...)
	r := newRig(t, Cluster{Partitions: partitions, Replicas: 3}, ids...)
	for group := range uint64(partitions) {
		r.put(group+1, 1, 1, 2, 3)
		r.leads(1+group%2, group+1, 2, 1, voters(1, 2, 3))
	}
	r.do(Drain(r.state(), 3, false))
	r.report(ids...)
	return r
}

// partitionsOf returns the changed groups except the metadata group.
func partitionsOf(changed map[uint64][]uint64) (groups []uint64) {
	for group := range changed {
		if group != MetaGroup {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return groups
}

// Goal: PLACE-4, the moves in progress are limited, and the next ones follow when some are done.
func TestMovesAreBounded(t *testing.T) {
	for _, x := range []struct{ total, perNode, want int }{{1, 9, 1}, {4, 9, 4}, {9, 1, 2}, {9, 2, 4}, {64, 64, 9}} {
		r := drainRig(t, 9, 4, 5, 6)
		r.d.cfg.MaxMoves, r.d.cfg.MaxMovesPerNode = x.total, x.perNode
		changed := r.write()
		require.Len(t, partitionsOf(changed), x.want, "%+v", x)
		require.Empty(t, partitionsOf(r.write()), "%+v: they are not done", x)
		group := partitionsOf(changed)[0]
		var members []MemberReport
		for _, id := range changed[group] {
			members = append(members, voter(id, uint32(count(id > 3))))
		}
		r.leads(1+(group-1)%2, group, 2, 2, members)
		r.report(1, 2)
		if x.want < 9 {
			require.Len(t, partitionsOf(r.write()), 1, "%+v: one is done", x)
		}
	}
}

// Goal: a node receives no more than MaxMovesPerNode replicas at a time, from any sender.
func TestReceiversAreNotOverrun(t *testing.T) {
	for perNode := 1; perNode < 4; perNode++ {
		r := drainRig(t, 9, 4)
		r.d.cfg.MaxMoves, r.d.cfg.MaxMovesPerNode = 9, perNode
		require.Len(t, partitionsOf(r.write()), perNode)
	}
}

// Goal: mutant SHARD-18, two moves that cannot end do not wait for each other's nodes. Method: each
// has a learner on the node that the other one needs.
func TestStuckMovementsDoNotWaitForEachOther(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 2, Replicas: 4}, 1, 2, 3, 4, 5, 6)
	r.d.cfg.MaxMovesPerNode = 1
	for group, target := range map[uint64][]uint64{1: {1, 3, 4, 6}, 2: {2, 3, 5, 6}} {
		r.put(group, 1, target...)
		r.leads(target[0], group, 2, 1, append(voters(target[0], 3), learner(target[2], 1), learner(6, 2)))
	}
	r.step()
	r.pass(10, 1, 2, 3, 4, 5)
	b := r.observe()
	m := b.currentMoves()
	require.Equal(t, 2, m.count)
	for group, goal := range map[uint64][]uint64{1: {1, 3, 4, 5}, 2: {2, 3, 5, 4}} {
		p := b.s.Partition(group)
		require.True(t, b.stuck(p))
		require.Equal(t, goal, b.currentMoves().start(b, task{p, goal, blocked}))
	}
}

// Goal: neither a voter that stays nor a dead one counts as a copy. Method: a partition returns to
// a busy node; a partition with a dead voter.
func TestVotersCanAlwaysBeKept(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 2, Replicas: 3}, 1, 2, 3, 4, 5)
	r.d.cfg.MaxMovesPerNode = 1
	r.put(1, 1, 1, 2, 4)
	r.leads(1, 1, 2, 1, append(voters(1, 2, 3), learner(4, 1)))
	r.put(2, 2, 2, 5, 3)
	r.leads(2, 2, 2, 2, append(voters(2, 5), learner(3, 1)))
	r.step()
	r.pass(10, 1, 2, 3, 5) // 4 is dead
	b := r.observe()
	p := b.s.Partition(1)
	m := b.currentMoves()
	require.False(t, m.free(3))
	require.Equal(t, []uint64{1, 2, 3}, m.start(b, task{p, []uint64{1, 2, 3}, blocked}))

	r.leads(1, 1, 2, 1, voters(1, 2, 4))
	r.report(1)
	b = r.observe()
	require.Equal(t, []uint64{1, 2}, b.voters(b.leader(1), p))
	require.Equal(t, []uint64{4}, b.absent(b.leader(1), p))
}

// Goal: a partition that is being created takes no slot. Method: one without a leader at epoch 1.
func TestCreationTakesNoPlace(t *testing.T) {
	r := drainRig(t, 2, 4)
	r.d.cfg.MaxMoves = 1
	r.says[1] = slices.DeleteFunc(r.says[1], func(x ReplicaReport) bool { return x.Group == 1 })
	r.report(1)
	require.Equal(t, []uint64{2}, partitionsOf(r.write()))
}

// Goal: mutant SHARD-17, a partition without a leader takes no slot; but a new driver waits for
// reports of leaders first.
func TestUnavailablePartitionsDoNotHoldUpOthers(t *testing.T) {
	r := drainRig(t, 3, 4, 5, 6)
	r.d.cfg.MaxMoves = 1
	r.put(1, 2, 1, 2, 4)
	r.says[1] = slices.DeleteFunc(r.says[1], func(x ReplicaReport) bool { return x.Group == 1 })
	r.report(1)
	for range 9 {
		r.pass(1, 1, 2, 3, 4, 5, 6)
		require.Empty(t, partitionsOf(r.write()))
	}
	r.pass(1, 1, 2, 3, 4, 5, 6)
	require.Len(t, partitionsOf(r.write()), 1)
	require.Equal(t, PhaseUnavailable, r.d.Progress(r.now, r.state()).Groups[0].Phase)
}
