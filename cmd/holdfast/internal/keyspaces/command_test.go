package keyspaces

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// The keyspaces of an unsharded cluster have partition 0, and nothing to choose.
func TestListNamesKeyspacesThatShareAPartition(t *testing.T) {
	var all []listed
	for i, partition := range []uint64{1, 2, 1, 0, 0, 3, 3, 3, 3, 3} {
		all = append(all, listed{Name: string(rune('a' + i)), Partition: partition})
	}
	noteSharing(all)
	var got []string
	for _, k := range all[:6] {
		got = append(got, k.sharing())
	}
	require.Equal(t, []string{"c", "", "a", "", "", "g, h, i and 1 more"}, got)
}

// One full disk is one failed node, so only a majority of the keyspace's replicas needs room.
func TestALoadNeedsRoomOnAMajority(t *testing.T) {
	node := func(id, partition, free uint64, voters ...uint64) nodestatus.Report {
		disk := &kvpb.DiskUsage{Size: 1000, Free: free, Reserve: 100}
		return nodestatus.Report{Status: &kvpb.NodeStatus{Node: id, Groups: []*kvpb.GroupStatus{{Group: partition, Voters: voters}}, Disk: disk}}
	}
	learner, silent := node(5, 2, 900, 1, 2, 3), nodestatus.Report{}
	reports := []nodestatus.Report{node(1, 2, 50, 1, 2, 3), node(2, 2, 300, 1, 2, 3), node(3, 2, 900, 1, 2, 3), node(4, 1, 0, 4), learner, silent}
	require.Empty(t, lackingRoom(reports, 2, 200))
	require.Equal(t, []string{"node 1 has 0 B free", "node 2 has 200 B free"}, lackingRoom(reports, 2, 201))

	threeOfFive := []nodestatus.Report{node(1, 2, 50, 1, 2, 3, 4, 5), node(2, 2, 900, 1, 2, 3, 4, 5), node(3, 2, 900, 1, 2, 3, 4, 5)}
	require.Equal(t, []string{"node 1 has 0 B free"}, lackingRoom(threeOfFive, 2, 200))
}
