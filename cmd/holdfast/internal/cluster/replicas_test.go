package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
)

func (n *fakeNode) SetReplicas(_ context.Context, req *kvpb.SetReplicasRequest) (*kvpb.ManageNodeResponse, error) {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	s := n.c.shards
	switch node, address, elsewhere := n.where(); {
	case elsewhere:
		return &kvpb.ManageNodeResponse{Code: kvpb.Code_NOT_LEADER, LeaderNode: node, LeaderAddress: address}, nil
	case req.TableVersion != s.version:
		return &kvpb.ManageNodeResponse{Code: kvpb.Code_INVALID, Message: "refused: the number may have changed"}, nil
	case int(req.Replicas) < s.replicas && !req.Force:
		return &kvpb.ManageNodeResponse{Code: kvpb.Code_INVALID, Message: "refused: confirm it with --force"}, nil
	}
	s.replicas = int(req.Replicas)
	s.version++
	return &kvpb.ManageNodeResponse{Code: kvpb.Code_OK}, nil
}

// resize gives the first partition with another number of replicas a new target.
func (s *fakeShards) resize() {
	want := min(s.replicas, len(s.nodes))
	for _, g := range s.groups {
		if g.Metadata || len(g.Wanted) == want {
			continue
		}
		for _, n := range s.nodes {
			if !slices.Contains(g.Wanted, n.Node) {
				g.Wanted = append(g.Wanted, n.Node)
			}
		}
		g.Wanted = g.Wanted[:want]
		return
	}
}

func TestReplicasWaitsForAllPartitions(t *testing.T) {
	c := newFakeShards(t, 5)
	c.shards.asked = c.shards.resize
	out, talk := c.succeed(c.addresses(2), "replicas", "5")
	require.Equal(t, "Every partition has 5 replicas.\n", out)
	require.Contains(t, talk, "1 of 4 partitions done")
	out, _ = c.succeed(c.addresses(2), "status")
	require.Contains(t, out, "5 replicas each")

	c.fail(exit.Denied, "confirm it with --force (nothing was changed)", c.addresses(2), "replicas", "2")
	out, talk = c.succeed(c.addresses(2), "replicas", "2", "--force")
	require.Equal(t, "Every partition has 2 replicas.\n", out)
	require.Contains(t, talk, "warning: 2 replicas tolerate no more failures than 1")
	out, _ = c.succeed(c.addresses(2), "replicas", "7", "--force")
	require.Contains(t, out, "Partitions have 5 until more nodes are available.")
	for _, bad := range []string{"0", "100", "three"} {
		c.fail(exit.Usage, "the number of replicas must be 1 to", c.addresses(2), "replicas", bad)
	}
}

// CLUS-2, CLUS-5: the command names the node that it waits for, and notices a later change.
func TestReplicasSaysWhyItDoesNotFinish(t *testing.T) {
	c := newFakeShards(t, 3)
	c.shards.nodes[2].SilentMs = 9000
	c.fail(exit.Unknown, "0 of 4 partitions done; about 12s left; waiting for node 3, which is silent", c.addresses(1), "replicas", "1", "--force", "--wait", "50ms")

	polls := 0
	c.shards.asked = func() {
		polls++
		if polls == 3 {
			c.shards.replicas = 3
		}
	}
	c.fail(exit.Failure, "changed to 3 in the meantime", c.addresses(1), "replicas", "1", "--force")
	unsharded := newFakeCluster(t, 3)
	unsharded.fail(exit.Denied, "this cluster is unsharded", unsharded.addresses(1), "replicas", "5")
}

// placedOn returns a healthy cluster with one partition on its first nodes.
func placedOn(nodes, holders, replicas int) *kvpb.PlacementResponse {
	r := &kvpb.PlacementResponse{Code: kvpb.Code_OK, Driver: true, Partitions: 1, Replicas: uint32(replicas)}
	var ids []uint64
	for id := range uint64(nodes) {
		ids = append(ids, id+1)
		r.Nodes = append(r.Nodes, &kvpb.PlacedNode{Node: id + 1, Address: "host:1", State: "up", Alive: true})
	}
	meta := ids[:placement.MetaVoters(nodes)]
	r.Groups = []*kvpb.PlacedGroup{
		{Group: 1, Wanted: ids[:holders], Holds: ids[:holders], Leader: 1, Phase: "ok"},
		{Group: placement.MetaGroup, Metadata: true, Wanted: meta, Holds: meta, Leader: 1, Phase: "ok"},
	}
	return r
}

func TestStatusSaysWhatCanFailAndWhatIsRebuilt(t *testing.T) {
	type response = *kvpb.PlacementResponse
	short := func(r response) { r.Groups[0].Phase = "under-replicated" }
	dead := func(r response) { r.Nodes[0].Dead, r.Nodes[0].SilentMs = true, 400_000 }
	for want, x := range map[string]struct {
		r      response
		change func(response)
	}{
		"health      ok: any 2 nodes can fail\n":                      {r: placedOn(5, 5, 5)},
		"health      ok: any one node can fail\n":                     {r: placedOn(5, 3, 3)},
		"health      ok, but if a node fails":                         {r: placedOn(3, 1, 1)},
		"health      ok, but one node has the only copy":              {r: placedOn(1, 1, 3)},
		"warning     4 replicas tolerate no more failures than 3":     {r: placedOn(5, 4, 4)},
		"so the cluster stops if either node fails\n":                 {placedOn(2, 2, 3), short},
		"problem     growing to 5 replicas: partition 1\n":            {placedOn(5, 3, 5), short},
		"tolerance   any one node can fail\n":                         {placedOn(5, 5, 5), dead},
		"tolerance   none":                                            {placedOn(4, 3, 3), dead},
		"its replicas are being rebuilt on other nodes\n":             {placedOn(4, 3, 3), dead},
		"its replicas cannot be rebuilt until another node joins\n":   {placedOn(3, 3, 3), dead},
		"the only copy of 1 partition, which cannot be rebuilt":       {placedOn(3, 1, 1), dead},
		"the replicas of 1 partition cannot be rebuilt without a maj": {placedOn(3, 2, 2), dead},
		"node 4 is unreachable: it reports, but other nodes cannot reach it at host:1; other nodes take its share\n": {placedOn(4, 3, 3), func(r response) {
			r.Nodes[3].Obstacle, r.Nodes[3].Dead = "unreachable", true
		}},
		"the disk of node 3 is full; it gets no new replicas\n": {placedOn(4, 3, 3), func(r response) { r.Nodes[2].Obstacle = "full" }},
		"tolerance   none: if one more node fails":              {placedOn(3, 3, 3), func(r response) { r.Nodes[2].Obstacle = "full" }},
		"node 4 was considered dead, and gets no new replicas for another 50s\n": {placedOn(4, 3, 3), func(r response) {
			r.Nodes[3].ProbationMs = 50_000
		}},
	} {
		if x.change != nil {
			x.change(x.r)
		}
		require.Contains(t, shown(t, func(w *strings.Builder) error { return summarize(placementOf(x.r), nil).print(w) }), want)
	}
}

// A partition that grows from two voters to three needs both until the change is committed.
func TestNoNodeIsSpareUntilAThirdVoterIsSettled(t *testing.T) {
	status := func(group int, phase string, holds ...uint64) *Summary {
		r := placedOn(3, 3, 3)
		r.Groups[group].Phase, r.Groups[group].Holds = phase, holds
		return summarize(placementOf(r), nil)
	}
	for _, phase := range []string{"adding", "catching up", "swapping"} {
		sum := status(0, phase, 1, 2)
		require.False(t, sum.Spare, phase)
		require.Equal(t, []string{"growing to 3 replicas: partition 1"}, sum.Problems, phase)
	}
	for group := range 2 { // the partition and the metadata group
		sum := status(group, "swapping", 1, 2, 3)
		require.False(t, sum.Spare)
		require.Nil(t, sum.ToleratedFailures)
		require.Equal(t, "ok, but replicas are being swapped: check again before you stop a node", sum.health())
	}
	for _, phase := range []string{"catching up", "cleaning", "ok"} {
		require.True(t, status(0, phase, 1, 2, 3).Spare, phase)
	}
}

// Goal: a script that waits for a new cluster does not continue before the partitions exist.
func TestPartitionsThatAreNotInTheTableAreAProblem(t *testing.T) {
	nodes := []uint64{1}
	p := &Placement{
		Driver: 1, Partitions: 16, Replicas: 1, Nodes: []PlacedNode{{Node: 1, State: stateUp}},
		Groups: []PlacedGroup{{Metadata: true, Wanted: nodes, Holds: nodes, Leader: 1, Phase: phaseOK}},
	}
	require.Equal(t, []string{"not created yet: 16 partitions"}, summarize(p, nil).Problems)
}
