package cluster

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// The summary has the problems first, those seen by the driver and those reported by nodes.
func TestSummaryHasTheProblemsFirst(t *testing.T) {
	own := func(s *kvpb.NodeStatus) nodestatus.Report {
		s.ClusterName, s.Sharded = "mine", true
		return nodestatus.Report{Status: s}
	}
	reports := []nodestatus.Report{
		own(&kvpb.NodeStatus{Node: 1, TableVersion: 41}),
		own(&kvpb.NodeStatus{Node: 2, TableVersion: 41, Failure: "no space left on device"}),
		own(&kvpb.NodeStatus{Node: 5, TableVersion: 41, Health: kvpb.Health_REJOINING, HealthReason: "the log is damaged; keep it"}),
		own(&kvpb.NodeStatus{Node: 7, TableVersion: 41, Refused: "refused: node 7 was removed"}), own(&kvpb.NodeStatus{Node: 8}),
		{Endpoint: "127.0.0.1:7003", Err: errors.New("connection refused")},
	}
	sum := summarize(placementOf(sample()), reports)
	require.Equal(t, ""+
		"cluster mine: 4 nodes, 4 partitions, 3 replicas each\n"+
		"problem     node 2: stopped serving: no space left on device\n"+
		"problem     node 5: lost its data, rejoining: the log is damaged\n"+
		"problem     node 7: rejected by the cluster: node 7 was removed\n"+
		"problem     node 8: waiting to hear from the other nodes of its cluster\n"+
		"problem     no leader for partition 4: restart the nodes that hold its replicas\n"+
		"problem     node 2 is silent (last heartbeat 4s ago)\n"+
		"problem     node 3 is down (last heartbeat 6m40s ago); the replicas of 1 partition cannot be rebuilt without a majority: keep its disk\n"+
		"problem     replication factor is 3 but only 2 nodes are available: add a node (`holdfast server --join`)\n"+
		"problem     under-replicated: partition 3\n"+
		"nodes       2 up, 1 silent, draining, 1 dead\n"+
		"partitions  1 ok, 1 catching up, 1 under-replicated, 1 unavailable\n"+
		"moving      1 replica to create; 3.0 MiB of 2.5 GiB transferred; about 2m10s left\n"+
		"metadata    nodes 1 2 3, leader 1: waiting (table version 41)\n",
		shown(t, func(w *strings.Builder) error { return sum.print(w) }))

	r := sample()
	r.Groups[1], r.Groups[2], r.Groups[3] = r.Groups[0], r.Groups[0], r.Groups[0]
	r.Nodes[1].State, r.Nodes[1].SilentMs, r.Groups[4].Phase = "up", 0, "ok"
	for _, g := range r.Groups {
		g.Wanted, g.Holds = []uint64{1, 2, 5}, []uint64{1, 2, 5}
	}
	require.Contains(t, shown(t, func(w *strings.Builder) error { return summarize(placementOf(r), reports[:1]).print(w) }),
		"node 3 is down (last heartbeat 6m40s ago) and holds no replicas: restart it, or run `holdfast cluster remove 3 --force`\n")
	r.Nodes[2].State = "draining"
	require.Empty(t, summarize(placementOf(r), reports[:1]).Problems, "an empty node may be switched off")
	r.Nodes[2].State = "up"
	r.Nodes[2].Alive, r.Nodes[2].Dead, r.Nodes[2].SilentMs = true, false, 0
	require.Equal(t, ""+
		"cluster mine: 4 nodes, 4 partitions, 3 replicas each\n"+
		"health      ok: any one node can fail\n"+
		"nodes       4 up\n"+
		"partitions  4 ok\n"+
		"moving      none\n"+
		"metadata    nodes 1 2 5, leader 1: ok (table version 41)\n",
		shown(t, func(w *strings.Builder) error { return summarize(placementOf(r), reports[:1]).print(w) }))
}

// `cluster status` shows the summary of a sharded cluster. Without a driver it ends with 4, and
// still shows what is known.
func TestStatusOfAClusterWithPartitions(t *testing.T) {
	c := newFakeShards(t, 3)
	out, _ := c.succeed(c.addresses(2), "status")
	require.Equal(t, "cluster mine: 3 nodes, 4 partitions, 3 replicas each\nhealth      ok: any one node can fail\nnodes       3 up\npartitions  4 ok\nmoving      none\nmetadata    nodes 2 3 1, leader 1: ok (table version 5)\n", out)
	_, out, _ = c.run(testContext(t), c.addresses(2), "json", "status")
	var sum Summary
	require.NoError(t, json.Unmarshal([]byte(out), &sum))
	require.True(t, sum.Progress.AtRest)
	require.Empty(t, sum.Problems)
	require.Equal(t, uint64(1), sum.Driver)
	require.Len(t, sum.Nodes, 3)
	c.leader = 0
	out, _ = c.fail(exit.NotApplied, "the metadata group has no leader\nnext: ", c.addresses(2), "status")
	require.Contains(t, out, "problem     "+noDriver+"\nnodes       3 up\nmetadata    nodes 2 3 1")
}

// The leaders decide whether a node is reachable. If they do not hear from a node that responds, it
// is not up, its replicas are not ok, and --exit-code reports that. Entries that replicas get
// within moments are not a problem. Without a driver, nodes that do not respond are unknown.
func TestHealthIsWhatLeadersHearBack(t *testing.T) {
	c := newFakeShards(t, 3)
	c.shards.late = 3
	for _, command := range []string{"status", "nodes", "partitions"} {
		code, out, talk := c.run(testContext(t), c.addresses(2), command, "--exit-code")
		require.Zero(t, code, out+talk)
	}
	c.shards.unreachable = []uint64{2}
	for _, command := range []string{"status", "nodes", "partitions"} {
		c.succeed(c.addresses(2), command)
		code, _, _ := c.run(testContext(t), c.addresses(2), command, "--exit-code")
		require.Equal(t, exit.Unhealthy, code)
	}
	_, out, _ := c.run(testContext(t), c.addresses(2), "status")
	require.Contains(t, out, "problem     node 2 is unreachable: leaders do not hear from it; check its address ("+c.nodes[2].address+") and the network\n")
	require.Contains(t, out, "problem     under-replicated: the metadata group and partitions 1, 3, 4\n")
	require.Contains(t, out, "nodes       2 up, 1 unreachable\npartitions  1 ok, 3 under-replicated\nmoving      none\n")
	require.NotContains(t, out, "health")
	_, out, _ = c.run(testContext(t), c.addresses(2), "json", "nodes")
	require.Equal(t, 1, strings.Count(out, `"state": "unreachable"`), out)
	c.leader = 0
	c.nodes[3].status = func() *kvpb.NodeStatus { return nil }
	_, out, _ = c.run(testContext(t), c.addresses(1), "json", "status")
	require.Equal(t, 1, strings.Count(out, `"state": "up"`), out)
	require.Equal(t, 1, strings.Count(out, `"state": "unknown"`), out)
}

// Many groups are abbreviated.
func TestManyGroupsAreNamedByAFew(t *testing.T) {
	p := &Placement{}
	add := func(id uint64, metadata bool) {
		p.Groups = append(p.Groups, PlacedGroup{Group: id, Metadata: metadata, Phase: "unavailable"})
	}
	all := func(*PlacedGroup) bool { return true }
	add(1, false)
	require.Equal(t, "partition 1", p.groupNames(all))
	for id := uint64(2); id <= 8; id++ {
		add(id, false)
	}
	require.Equal(t, "partitions 1, 2, 3, 4, 5, 6, 7, 8", p.groupNames(all))
	add(9, false)
	add(10, false)
	add(99, true)
	require.Equal(t, "the metadata group and partitions 1, 2, 3, 4, 5, 6, 7, 8 and 2 more", p.groupNames(all))
	require.Empty(t, p.groupNames(p.growing))
}

// Stalled and overloaded nodes are problems, slow ones are warnings, and the console shows both.
func TestSummaryNamesStalledSlowAndOverloadedNodes(t *testing.T) {
	report := func(node uint64, state, message string) nodestatus.Report {
		return nodestatus.Report{Status: &kvpb.NodeStatus{Node: node, TableVersion: 41, Problems: []*kvpb.NodeProblem{{State: state, Message: message}}}}
	}
	reports := []nodestatus.Report{report(1, "stalled", "a sync hangs"), report(2, "slow", "syncs are slow"), report(5, "overloaded", "writes wait")}
	p := placementOf(sample())
	p.assess(reports, nil)
	sum := summarize(p, reports)
	require.Equal(t, []string{"node 1 is stalled: a sync hangs", "node 5 is overloaded: writes wait"}, sum.Problems[:2])
	require.Equal(t, []string{"node 2 is slow: syncs are slow"}, sum.Warnings)
	row := overview(p, sum).Nodes[0]
	require.Equal(t, "stalled", row.State)
	require.Equal(t, LevelWarning, row.Level)
}
