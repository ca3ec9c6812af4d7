package cluster

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func managed(c *fakeCluster) (actions []kvpb.NodeAction) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, m := range c.shards.managed {
		actions = append(actions, m.Action)
	}
	return actions
}

// CLUS-1: a drain follows the hint to the driver, waits until the node is empty, reports progress,
// and is done at once when repeated. So is a removal, which drains first. The fake cluster makes
// one step per look.
func TestDrainAndRemoveWaitUntilTheNodeIsEmpty(t *testing.T) {
	c := newFakeShards(t, 4)
	out, talk := c.succeed(c.addresses(3), "drain", "4")
	require.Equal(t, "Node 4 is drained: it no longer holds any replicas.\n", out)
	require.Contains(t, talk, "node 4: 3 partitions left; 1.0 MiB of 4.0 MiB transferred; about 12s left\n")
	require.Contains(t, talk, "node 4: 1 partition left")
	require.False(t, c.shards.holds(4))
	out, talk = c.succeed(c.addresses(3), "json", "drain", "4")
	require.JSONEq(t, `{"done":true}`, out)
	require.Empty(t, talk)

	c = newFakeShards(t, 5)
	out, talk = c.succeed(c.addresses(2), "remove", "1")
	require.Equal(t, "Node 1 is removed.\n", out)
	require.Contains(t, talk, "node 1: 2 partitions and the metadata group left")
	require.Equal(t, []kvpb.NodeAction{kvpb.NodeAction_DRAIN, kvpb.NodeAction_RETIRE}, managed(c))
	for _, line := range []string{"remove 1", "remove 1 --force"} {
		out, talk = c.succeed(c.addresses(2), strings.Fields(line)...)
		require.Equal(t, "Node 1 is removed.\n", out)
		require.Empty(t, talk)
	}
	require.Len(t, managed(c), 2)
}

// Commands that only record something end when it is recorded, also when repeated.
func TestRecordedChanges(t *testing.T) {
	c := newFakeShards(t, 4)
	for _, x := range []struct {
		line, out string
		want      *kvpb.ManageNodeRequest
	}{
		{"drain 4 --no-wait", "Node 4 is being drained; `holdfast cluster rebalance --watch` shows the progress.\n", &kvpb.ManageNodeRequest{Node: 4, Action: kvpb.NodeAction_DRAIN}},
		{"undrain 4", "Node 4 is back in service.\n", &kvpb.ManageNodeRequest{Node: 4, Action: kvpb.NodeAction_UNDRAIN}},
		{"weight 2 250", "Weight of node 2 set to 250.\n", &kvpb.ManageNodeRequest{Node: 2, Action: kvpb.NodeAction_SET_WEIGHT, Weight: 250}},
		{"zone 2 rack-100%d", "Zone of node 2 set to rack-100%d.\n", &kvpb.ManageNodeRequest{Node: 2, Action: kvpb.NodeAction_SET_ZONE, Zone: "rack-100%d"}},
	} {
		for range 2 {
			out, _ := c.succeed(c.addresses(2, 3), strings.Fields(x.line)...)
			require.Equal(t, x.out, out)
			got := c.shards.managed[len(c.shards.managed)-1]
			require.Equal(t, x.want.String(), got.String())
		}
	}
	_, out, _ := c.run(testContext(t), c.addresses(1), "zone", "2", "")
	require.Equal(t, "Zone of node 2 cleared.\n", out)
	_, out, _ = c.run(testContext(t), c.addresses(1), "json", "weight", "2", "1")
	require.JSONEq(t, `{"done":true}`, out)
	_, out, _ = c.run(testContext(t), c.addresses(1), "json", "drain", "2", "--no-wait")
	require.JSONEq(t, `{"done":false}`, out)
}

// Rejections by the cluster exit with 6 and the reason. A removal continues if waiting helps.
func TestRejections(t *testing.T) {
	c := newFakeShards(t, 4)
	for line, text := range map[string]string{
		"drain 9":          "cannot drain node 9: there is no node of that id (nothing was changed)",
		"undrain 9":        "cannot undrain node 9: there is no node",
		"weight 9 5":       "cannot set the weight of node 9: there is no node",
		"zone 9 x":         "cannot set the zone of node 9: there is no node",
		"remove 9":         "cannot remove node 9: there is no node",
		"remove 3 --force": "cannot remove node 3: the node is not known to be dead",
	} {
		code, out, talk := c.run(testContext(t), c.addresses(1), strings.Fields(line)...)
		require.Equal(t, exit.Denied, code, line)
		require.Contains(t, talk, text)
		require.Contains(t, talk, "\nnext: `holdfast cluster status`")
		require.Empty(t, out)
	}
	require.Empty(t, managed(c))
	times := 0
	c.shards.refuse = func(req *kvpb.ManageNodeRequest) string {
		if req.Action == kvpb.NodeAction_RETIRE {
			times++
			if times < 4 {
				return "refused: node 4 still holds partition 2: wait until it is drained"
			}
		}
		return ""
	}
	_, talk := c.succeed(c.addresses(1), "remove", "4")
	require.Equal(t, 1, strings.Count(talk, "node 4 is empty, but cannot be removed yet: node 4 still holds partition 2"), talk)
	c.shards.node(3).Alive = false
	out, _ := c.succeed(c.addresses(1), "remove", "3", "--force")
	require.Equal(t, "Node 3 is removed.\n", out)
	require.NotContains(t, managed(c)[2:], kvpb.NodeAction_DRAIN)
}

// CLUS-2: a drain without progress and an interrupted one end with 5 and say what continues. One
// that another operator cancelled ends with 1.
func TestDrainThatDoesNotGetOn(t *testing.T) {
	c := newFakeShards(t, 4)
	c.shards.inPlace = true
	code, out, talk := c.run(testContext(t), c.addresses(1), "drain", "4", "--wait", "50ms")
	require.Equal(t, exit.Unknown, code)
	require.Empty(t, out)
	require.Contains(t, talk, "cannot drain node 4 at the moment: no progress for 50ms; node 4: 3 partitions left; about 12s left\nnext: the change continues in the background")
	ctx, cancel := context.WithCancel(testContext(t))
	looks := 0
	c.shards.asked = func() {
		looks++
		if looks == 3 {
			cancel()
		}
	}
	code, _, talk = c.run(ctx, c.addresses(1), "remove", "4")
	require.Equal(t, exit.Unknown, code)
	require.Contains(t, talk, "interrupted before it was confirmed: remove node 4")
	looks = 0
	c.shards.asked = func() {
		looks++
		if looks == 3 {
			c.shards.node(4).State = "up"
		}
	}
	c.fail(exit.Failure, "node 4 is no longer being drained: it was returned to service", c.addresses(1), "drain", "4")
}

// CLUS-4: a drain continues while the driver is away or changes, and only the driver's word makes a
// node empty.
func TestDrainOutlivesTheDriver(t *testing.T) {
	c := newFakeShards(t, 4)
	looks := 0
	c.shards.asked = func() {
		looks++
		switch looks {
		case 2:
			c.leader = 2
		case 4:
			c.shards.inPlace = true
			for _, g := range c.shards.groups {
				g.Wanted = []uint64{1, 2, 3}
				g.Holds = []uint64{1, 2, 3}
			}
			c.shards.groups[1].Leader, c.shards.groups[1].Holds = 0, nil
		case 6:
			c.shards.inPlace = false
			c.shards.groups[1].Leader = 2
		}
	}
	_, talk := c.succeed(c.addresses(3), "drain", "4")
	require.Contains(t, talk, "nothing left; about 12s left; 1 group without a leader")
	require.GreaterOrEqual(t, looks, 6)
	require.False(t, c.shards.holds(4))
}

// A removal does not begin to drain a node before the driver has said whether there is room.
func TestRemovalChangesNothingWithoutTheDriversPlacement(t *testing.T) {
	testnode.InVirtualTime(t, func(t *testing.T, network testnode.Network) {
		c := withShards(newFakeClusterOn(t, 3, network))
		c.nodes[1].placement = &kvpb.PlacementResponse{Code: kvpb.Code_OK, Partitions: 4, Replicas: 3}
		c.fail(exit.NotApplied, "nothing was changed", c.addresses(1), "remove", "3", "--wait", "1s")
		require.Empty(t, managed(c))
	})
}

// CLUS-5: a driver that comes and goes does not keep a drain without progress waiting.
func TestElectionsAreNoProgress(t *testing.T) {
	testnode.InVirtualTime(t, func(t *testing.T, network testnode.Network) {
		c := withShards(newFakeClusterOn(t, 4, network))
		c.shards.inPlace = true
		lead := func(id uint64) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.leader = id
		}
		c.shards.asked = func() {
			c.leader = 0
			time.AfterFunc(10*time.Millisecond, func() { lead(1) })
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, _, talk := c.run(ctx, c.addresses(1), "drain", "4", "--wait", "50ms")
		require.Contains(t, talk, "progress unknown")
		require.Contains(t, talk, "no progress for 50ms")
	})
}

// With as many nodes as replicas a drain waits and says why, and a removal is rejected. With force
// both continue. With one more node nothing of this is said.
func TestNodesKeepWhatHasNoOtherPlace(t *testing.T) {
	c := newFakeShards(t, 3)
	code, out, talk := c.run(testContext(t), c.addresses(1), "remove", "3")
	require.Equal(t, exit.Denied, code)
	require.Empty(t, out)
	require.Contains(t, talk, "cannot remove node 3: it holds 4 partitions and the metadata group, and the replication factor is 3 and only 2 other nodes are available "+
		"(nothing was changed)\nnext: add a node first")
	require.Empty(t, managed(c))
	_, talk = c.fail(exit.Unknown, "node 3: 4 partitions and the metadata group left; waiting for another node: the replication factor is 3 and only 2 other nodes are available",
		c.addresses(1), "drain", "3", "--wait", "50ms")
	require.NotContains(t, talk, "warning")
	_, talk = c.succeed(c.addresses(1), "drain", "3", "--force")
	require.Contains(t, talk, "warning: the replication factor is 3 and only 2 other nodes are available: partitions will have fewer replicas until another node joins\n")
	require.False(t, c.shards.holds(3))
	c.succeed(c.addresses(1), "remove", "3")

	c = newFakeShards(t, 4)
	_, _, talk = c.run(testContext(t), c.addresses(1), "drain", "3", "--force")
	require.NotContains(t, talk, "warning")
	require.NotContains(t, talk, "waiting for another node")
}

// CLUS-7: commands for one kind of cluster are rejected in the other with what to do instead,
// before anything changes.
func TestCommandsOfTheOtherKindOfCluster(t *testing.T) {
	c := newFakeShards(t, 3)
	joining := c.start(4)
	for line, next := range map[string]string{
		"add 4=" + joining.address: "holdfast server --id 4 --join " + c.nodes[1].address + " --listen " + joining.address,
		"promote 2":                "`holdfast cluster drain NODE`", "demote 2": "`holdfast cluster drain NODE`",
		"priority 2 5": "leaders follow the placement", "transfer-leader": "leaders follow the placement", "transfer-leader 2": "leaders follow the placement",
	} {
		out, talk := c.fail(exit.Denied, "sharded", c.addresses(1, 2), strings.Fields(line)...)
		require.Contains(t, talk, next, line)
		require.Empty(t, out)
	}
	require.Zero(t, c.counted())
	one := newFakeCluster(t, 1)
	for _, line := range []string{"drain 1", "undrain 1", "weight 1 5", "zone 1 a"} {
		one.fail(exit.Denied, "this cluster is unsharded (nothing was changed)\nnext: `holdfast cluster status`",
			one.addresses(1), strings.Fields(line)...)
	}
	sharded := one.start(4)
	sharded.status = func() *kvpb.NodeStatus { return &kvpb.NodeStatus{Node: 4, Cluster: 7, Store: 1, Sharded: true} }
	one.fail(exit.Denied, "--partitions 0", one.addresses(1), "add", "4="+sharded.address)
	require.Zero(t, one.counted())
}

// Mistakes on the command line are usage errors.
func TestMistakesOfShardedCommandsAreUsageErrors(t *testing.T) {
	c := newFakeShards(t, 3)
	for line, text := range map[string]string{
		"drain x": `invalid node ID "x"`, "drain": "1 argument", "drain 1 --wait 0s": "must be positive", "weight 1": "2 arguments",
		"weight 1 0": "a number from 1 to 1000", "weight 1 1001": "a number from 1 to 1000", "zone 1": "2 arguments",
		"zone 1 " + strings.Repeat("x", 65): "got 65", "nodes --timeout 0s": "must be positive", "ring --endpoints nowhere": `--endpoints: "nowhere"`,
		"rebalance --watch --wait 0s": "must be positive", "partitions 3": "no arguments",
	} {
		code, _, talk := c.run(testContext(t), c.addresses(1), strings.Fields(line)...)
		require.Equal(t, exit.Usage, code, "%s: %s", line, talk)
		require.Contains(t, talk, text, line)
	}
	require.Zero(t, c.counted())
}

// A watch shows moving partitions until none moves, for people and programs, and ends with 0 when
// interrupted.
func TestWatchEndsWhenAllIsAtRest(t *testing.T) {
	for _, form := range [][]string{{}, {"json"}} {
		c := newFakeShards(t, 4)
		c.shards.node(4).State = "draining"
		out, talk := c.succeed(c.addresses(2), append(form, "rebalance", "--watch")...)
		require.Empty(t, talk)
		lines := strings.Split(strings.TrimSpace(out), "\n")
		require.Greater(t, len(lines), 2)
		if len(form) == 0 {
			require.Equal(t, "partitions: 3 ok, 1 catching up; 1 replica to create; 1.0 MiB of 4.0 MiB transferred; about 12s left", lines[0])
			require.Equal(t, "partitions: 4 ok; no partitions are moving", lines[len(lines)-1])
			continue
		}
		for i, line := range lines {
			var g Progress
			require.NoError(t, json.Unmarshal([]byte(line), &g), line)
			require.Equal(t, i == len(lines)-1, g.AtRest)
		}
	}
	c := newFakeShards(t, 4)
	c.shards.groups[0].Phase, c.shards.inPlace = "waiting", true
	ctx, cancel := context.WithCancel(testContext(t))
	c.shards.asked = cancel
	code, _, talk := c.run(ctx, c.addresses(1), "rebalance", "--watch")
	require.Zero(t, code, talk)
}

// CLUS-5: a watch ends with 1 and the reason if nothing moves although something should, and at
// once if nothing can move.
func TestWatchThatSeesNothingMove(t *testing.T) {
	c := newFakeShards(t, 4)
	c.shards.inPlace = true
	c.shards.groups[0].Phase = "unavailable"
	code, out, talk := c.run(testContext(t), c.addresses(1), "rebalance", "--watch", "--wait", "50ms")
	require.Equal(t, exit.Failure, code)
	require.Equal(t, 1, strings.Count(out, "\n"), "said once: %s", out)
	require.Contains(t, talk, "rebalancing is stuck (no progress for 50ms): no leader for partition 1: restart the nodes that hold its replicas\nnext: ")
	c.leader = 0
	code, out, talk = c.run(testContext(t), c.addresses(1), "rebalance", "--watch", "--wait", "50ms")
	require.Equal(t, exit.Failure, code)
	require.Contains(t, out, noDriver)
	require.Contains(t, talk, noDriver)

	c = newFakeShards(t, 2)
	c.shards.inPlace = true
	for _, g := range c.shards.groups {
		g.Phase = "under-replicated"
	}
	code, _, talk = c.run(testContext(t), c.addresses(1), "rebalance", "--watch", "--wait", "24h") // it ends at once, not after --wait
	require.Equal(t, exit.Failure, code)
	require.Contains(t, talk, "rebalancing is stuck: replication factor is 3 but only 2 nodes are available: add a node")
}

// CLUS-4: a replaced driver is not trusted when it reports an empty node or a cancelled drain.
func TestADriverThatWasReplacedIsNotBelieved(t *testing.T) {
	r := func(groups []*kvpb.PlacedGroup, nodes ...*kvpb.PlacedNode) *kvpb.PlacementResponse {
		return &kvpb.PlacementResponse{Code: kvpb.Code_OK, Driver: true, Partitions: 1, Replicas: 1, Nodes: nodes, Groups: groups}
	}
	on := func(id uint64) []*kvpb.PlacedGroup {
		return []*kvpb.PlacedGroup{{Group: 1, Wanted: []uint64{id}, Holds: []uint64{id}, Leader: id}, {Group: 9, Metadata: true, Wanted: []uint64{1}, Holds: []uint64{1}, Leader: 1}}
	}
	one := &kvpb.PlacedNode{Node: 1, State: "up"}
	script := []*kvpb.PlacementResponse{
		r(on(1), one), r(on(1), one, &kvpb.PlacedNode{Node: 4, State: "up"}), r(on(4), one, &kvpb.PlacedNode{Node: 4, State: "draining"}),
		r(on(1), one, &kvpb.PlacedNode{Node: 4, State: "draining"}),
	}
	c := newFakeCluster(t, 1)
	m := &Mover{Endpoints: c.addresses(1)}
	emptied := m.emptied(4)
	for i, reply := range script {
		c.nodes[1].placement = reply
		is, _, err := emptied(testContext(t))
		require.NoError(t, err)
		require.Equal(t, i == len(script)-1, is, i)
	}
	c.nodes[1].placement = script[1]
	_, _, err := emptied(testContext(t))
	require.ErrorContains(t, err, "returned to service")
}
