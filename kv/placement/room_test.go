package placement

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// deadNodeOf has partitions of 100 bytes on nodes 1, 2 and 3, of which node 3 is dead. The other
// nodes are empty, and have the given room.
func deadNodeOf(t *testing.T, partitions int, room map[uint64]uint64) *rig {
	r := newRig(t, Cluster{Partitions: partitions, Replicas: 3}, 1, 2, 3, 4, 5)
	for group := range uint64(partitions) {
		r.put(group+1, 1, 1, 2, 3)
		r.leads(1, group+1, 2, 1, voters(1, 2, 3)).Bytes = 100
	}
	r.step()
	r.pass(12, 1, 2, 4, 5)
	for id, bytes := range room {
		r.d.HandleRoom(id, Room{Store: 100 * id, Bytes: bytes})
	}
	return r
}

// PLACE-16.
func TestARepairGoesToANodeWithRoom(t *testing.T) {
	require.ElementsMatch(t, []uint64{1, 2, 5}, deadNodeOf(t, 1, map[uint64]uint64{4: 99, 5: 100}).step()[1])
	require.ElementsMatch(t, []uint64{1, 2, 4}, deadNodeOf(t, 1, map[uint64]uint64{4: 100, 5: 99}).step()[1])
	require.Empty(t, deadNodeOf(t, 1, map[uint64]uint64{4: 99, 5: 99}).step()[1])
}

// PLACE-16.
func TestCopiesInProgressTakeRoom(t *testing.T) {
	r := deadNodeOf(t, 2, map[uint64]uint64{4: 150, 5: 0})
	started := r.write()
	delete(started, MetaGroup)
	require.Len(t, started, 1)
	next := r.step()
	delete(next, MetaGroup)
	require.Empty(t, next)
}
