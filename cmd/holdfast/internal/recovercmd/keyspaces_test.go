package recovercmd

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/check"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/recovery"
	"github.com/holdfastdb/holdfast/kv/server"
)

// applied returns the last index that a node has applied in each of its groups.
func (c *testNodes) applied(id env.NodeID) map[uint64]uint64 {
	st, err := c.Running[id].Status(c.t.Context())
	require.NoError(c.t, err)
	indexes := map[uint64]uint64{}
	for _, g := range st.Groups {
		indexes[g.Group] = g.Applied
	}
	return indexes
}

// Goal: keyspaces move to a new node with their partitions, and survive a recovery from that node
// with raised revisions. Those of lost partitions start empty, but also with raised revisions
// (ETCD-7). Method: a fourth node joins, and then the first three are lost.
func TestKeyspacesMoveAndAreRecovered(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	const partitions = 8
	c := newNodes(t, 4, 3, partitions)
	for id := range env.NodeID(3) {
		// With a short log, the fourth node needs Raft snapshots.
		c.start("old", id+1, func(cfg *server.Config) { cfg.New, cfg.CompactBytes = true, 1024 })
	}
	cl := c.client(1, 2, 3)
	// A keyspace is in the partition that its name would have as a key.
	names, contents := put(t, cl, 80), map[string]map[string]string{}
	in := func(cl *client.Client, name string) testnode.Keyspace {
		return testnode.Keyspace{T: t, Client: cl, Name: name}
	}
	for name := range names {
		k := in(cl, name)
		k.Grant(1, 3600)
		k.Limit(1<<30, time.Hour)
		k.Put("k", "replaced", 0)
		k.Put("k", name, 1)
		contents[name] = k.Contents()
	}

	c.awaitReplicas(3, names)
	written := c.applied(1)

	c.start("old", 4, func(cfg *server.Config) { cfg.Join = true })
	c.await("node 4 has half of the partitions", func() bool {
		arrived := c.applied(4)
		maps.DeleteFunc(arrived, func(g, index uint64) bool { return g > partitions || index < written[g] })
		return len(arrived) >= partitions/2
	})
	c.Stop(4)
	c.end()
	found, err := check.Read(osio.ReadFS(), c.data("old", 4))
	require.NoError(t, err)
	require.True(t, slices.ContainsFunc(found.States, func(g machine.GroupReport) bool { return g.Group <= partitions && g.Installed.Index > 0 }),
		"a partition has come in a Raft snapshot")

	out, _ := succeed(t, "inspect", c.data("old", 4))
	out, cost := succeed(t, "plan", "--cluster", "new", "--accept-empty-partitions", testnode.File(t, "node", out))
	var p recovery.Plan
	require.NoError(t, json.Unmarshal([]byte(out), &p))
	succeed(t, "apply", "--plan", testnode.File(t, "plan", out), "--accept-data-loss", c.data("old", 4), c.data("new", 4))
	_, err = check.Read(osio.ReadFS(), c.data("new", 4))
	require.NoError(t, err)
	c.start("new", 4, nil)
	cl, seen := c.client(4), map[bool]bool{}
	for name, partition := range names {
		k, lost := in(cl, name), p.Groups[partition-1].Empty()
		if lost {
			contents[name] = map[string]string{}
		} else if p.Groups[partition-1].Index < written[partition] {
			continue // It was still arriving.
		}
		seen[lost] = true
		require.Equal(t, !lost, strings.Contains(cost, fmt.Sprintf("  %s (partition %d): WRITES MAY BE LOST", name, partition)), cost)
		require.Equal(t, contents[name], k.Contents(), "partition %d", partition)
		k.RequireRaised(3)
		require.Equal(t, k.Summary().Revision+1, k.Put("k", "new", 0))
	}
	require.Contains(t, cost, "not named here starts empty")
	require.Len(t, seen, 2, "some partitions are lost, and some are not")
}
