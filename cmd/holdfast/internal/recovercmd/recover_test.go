package recovercmd

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/check"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/recovery"
	"github.com/holdfastdb/holdfast/kv/server"
)

func requireReadable(t *testing.T, cl *client.Client, keys map[string]uint64, lost func(partition uint64) bool) {
	t.Helper()
	for key, partition := range keys {
		res, err := cl.Get(t.Context(), []byte(key))
		require.NoError(t, err)
		require.Equal(t, partition, res.Partition)
		require.Equal(t, !lost(partition), res.Found, key)
		if res.Found {
			require.Equal(t, "value of "+key, string(res.Value))
		}
	}
}

// Goal: RCMD-1, RCMD-2, RCMD-3, RECO-3; with more nodes than replicas, the nodes that are left
// continue with all that they have; new nodes join and get replicas; old nodes and clients stay
// outside, and are told why. Method: five nodes with 8 partitions, of which three are lost; the
// last steps are those of the manual.
func TestFiveNodesLoseThree(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	c := newNodes(t, 6, 5, 8)
	c.found("old")
	admin := c.operators(1)
	placed := func(count int) func() bool {
		return func() bool {
			p, err := admin.Placement(t.Context(), &kvpb.PlacementRequest{})
			return err == nil && len(p.Groups) == 9 && !slices.ContainsFunc(p.Groups, func(g *kvpb.PlacedGroup) bool {
				return !g.Metadata && (len(g.Wanted) != count || g.Leader == 0)
			})
		}
	}
	c.await("partitions are created", placed(3))
	outdated := c.client(1, 2, 3, 4, 5)
	keys := put(t, outdated, 100)
	c.awaitReplicas(3, keys)
	c.end()

	files := []string{}
	for _, id := range []env.NodeID{1, 2} {
		out, _ := succeed(t, "inspect", c.data("old", id))
		files = append(files, testnode.File(t, fmt.Sprint("node", id), out))
	}
	out, talk := succeed(t, append([]string{"plan", "--cluster", "new", "--accept-empty-partitions"}, files...)...)
	require.Contains(t, talk, `The new cluster "new" continues with the data of nodes 1 and 2 of cluster "old".`)
	require.Contains(t, talk, "It abandons nodes 3, 4 and 5.")
	var p recovery.Plan
	require.NoError(t, json.Unmarshal([]byte(out), &p))
	plan := testnode.File(t, "plan", out)
	for _, id := range []env.NodeID{1, 2} {
		_, talk = succeed(t, "apply", "--plan", plan, c.data("old", id), c.data("new", id))
		require.Contains(t, talk, "Nothing was changed.")
		require.NoDirExists(t, c.data("new", id))
		for range 2 { // repeating it changes nothing
			_, talk = succeed(t, "apply", "--plan", plan, "--accept-data-loss", c.data("old", id), c.data("new", id))
			require.Contains(t, talk, "Start the node as before, but with --cluster new --data "+c.data("new", id))
		}
		_, err := check.Read(osio.ReadFS(), c.data("new", id))
		require.NoError(t, err)
	}

	c.start("new", 1, nil)
	c.start("new", 2, nil)
	lost := func(partition uint64) bool { return p.Groups[partition-1].Empty() }
	cl := c.client(1, 2)
	requireReadable(t, cl, keys, lost)
	requireVersionsAbove(t, cl, 1<<50)
	_, err := outdated.Get(t.Context(), []byte("key1"))
	require.ErrorIs(t, err, client.ErrWrongCluster)

	c.requireOldNodeRefused(3)

	c.start("new", 6, func(cfg *server.Config) { cfg.Join = true })
	c.await("node 6 gets replicas", placed(3))
	c.await("node 6 has replicas", func() bool {
		p, err := c.operators(6).Placement(t.Context(), &kvpb.PlacementRequest{})
		require.NoError(t, err)
		if p.LeaderNode != 0 {
			p, err = c.operators(env.NodeID(p.LeaderNode)).Placement(t.Context(), &kvpb.PlacementRequest{})
			require.NoError(t, err)
		}
		// A group lists its third voter before the change is committed, and needs both others until then.
		needsNode1 := func(g *kvpb.PlacedGroup) bool {
			return !g.Metadata && (len(g.Holds) < 3 || g.Phase == placement.PhaseSwapping.String())
		}
		return p.Driver && !slices.ContainsFunc(p.Groups, needsNode1)
	})
	c.Kill(1)
	requireReadable(t, c.client(2, 6), keys, lost)
	requireVersionsAbove(t, c.client(2, 6), 1<<50)
}

// requireVersionsAbove writes new keys, in all partitions, and returns their highest version.
func requireVersionsAbove(t *testing.T, cl *client.Client, floor uint64) (highest uint64) {
	t.Helper()
	for i := range 40 {
		res, err := cl.Put(t.Context(), fmt.Append(nil, "new", i), nil)
		require.NoError(t, err)
		require.Greater(t, res.Version, floor, "partition %d", res.Partition)
		highest = max(highest, res.Version)
	}
	return highest
}

// requireOldNodeRefused has a node of the old cluster come back with its data, and then without.
func (c *testNodes) requireOldNodeRefused(id env.NodeID) {
	c.t.Helper()
	c.start("old", id, nil)
	c.await("the node is refused", func() bool { return strings.Contains(c.journals[id].String(), "you belong to cluster") })
	c.Kill(id)
	_, err := server.Start(server.Config{Node: id, ClusterName: "new", Members: c.Members, Dir: c.data("old", id), Partitions: 8})
	require.ErrorContains(c.t, err, "the data directory belongs to another cluster")
	c.start("new", id, func(cfg *server.Config) { cfg.Join = true })
	c.await("the node is refused", func() bool {
		st, err := c.Running[id].Status(c.t.Context())
		return err == nil && st.Refused != ""
	})
	c.Kill(id)
}

// Goal: an unsharded cluster continues with a single node, by one command, and others can be added.
func TestThreeNodesLoseTwo(t *testing.T) {
	t.Parallel()
	c := newNodes(t, 3, 3, 0)
	c.found("old")
	keys := put(t, c.client(1, 2, 3), 50)
	c.await("the cluster has an id", func() bool {
		st, err := c.Running[1].Status(t.Context())
		return err == nil && st.ClusterId != 0
	})
	outdated := c.client(1, 2, 3)
	requireReadable(t, outdated, keys, func(uint64) bool { return false })
	c.awaitReplicas(3, keys)
	c.end()
	_, talk := succeed(t, "apply", "--cluster", "new", "--accept-data-loss", c.data("old", 1), c.data("new", 1))
	require.Contains(t, talk, "It abandons nodes 2 and 3.")
	require.Contains(t, talk, "all data   node 1")
	require.Contains(t, talk, "add them with `holdfast cluster add`")

	c.start("new", 1, nil)
	cl := c.client(1)
	none := func(uint64) bool { return false }
	requireReadable(t, cl, keys, none)
	requireVersionsAbove(t, cl, 1<<50)
	_, err := outdated.Get(t.Context(), []byte("key1"))
	require.ErrorIs(t, err, client.ErrWrongCluster)

	c.start("new", 2, func(cfg *server.Config) { cfg.Join = true })
	st, err := c.Running[2].Status(t.Context())
	require.NoError(t, err)
	add := &kvpb.AddMember{Node: 2, Address: c.Members[2], Store: st.Store}
	c.await("node 2 is a voter", func() bool {
		resp, err := c.operators(1).ChangeMembers(t.Context(), &kvpb.ChangeMembersRequest{Change: &kvpb.ChangeMembersRequest_Add{Add: add}})
		return err == nil && resp.Done
	})
	requireReadable(t, c.client(2), keys, none)
}

// Goal: what cannot be recovered from is rejected with a reason and a next step, and changes
// nothing.
func TestBadInput(t *testing.T) {
	t.Parallel()
	c := newNodes(t, 1, 1, 0)
	c.found("old")
	put(t, c.client(1), 5)
	old, dir := c.data("old", 1), t.TempDir()
	made := filepath.Join(dir, "new")
	refused := func(because string, args ...string) {
		t.Helper()
		code, _, talk := holdfast(t, args...)
		require.NotZero(t, code)
		require.Contains(t, talk, because)
		require.Contains(t, talk, "next: ")
		require.NoDirExists(t, made)
	}
	refused("the data directory is in use", "inspect", old)
	c.end()
	refused("cannot read the data directory", "inspect", filepath.Join(dir, "missing"))
	refused("holds no data", "inspect", t.TempDir())
	refused("is not a node's data directory", "inspect", filepath.Dir(testnode.File(t, "thesis.tex", "")))
	refused("no recovery is needed", "apply", "--cluster", "new", "--accept-data-loss", old, made)
	refused("the new cluster needs a name", "apply", "--accept-data-loss", old, made)

	out, _ := succeed(t, "inspect", old)
	one := testnode.File(t, "one", out)
	refused("is not the output of `holdfast recover plan`", "apply", "--plan", one, "--accept-data-loss", old, made)
	refused("is not the output of `holdfast recover inspect`", "plan", "--cluster", "new", testnode.File(t, "half", out[:len(out)/2]))
	refused("more text follows", "plan", "--cluster", "new", testnode.File(t, "two", out+out))
	refused("does not know such a plan", "apply", "--plan", testnode.File(t, "nothing", "{}"), old, made)
	refused("cannot be combined with --plan", "apply", "--plan", one, "--cluster", "x", old, made)
	code, _, _ := holdfast(t, "apply", old)
	require.Equal(t, exit.Usage, code)

	segments, err := filepath.Glob(filepath.Join(old, "wal", "*.log"))
	require.NoError(t, err)
	data, err := os.ReadFile(segments[0])
	require.NoError(t, err)
	data[100] ^= 1
	require.NoError(t, os.WriteFile(segments[0], data, 0o600))
	refused("is damaged", "inspect", old)
}

// Goal: RECO-7, versions grow from one recovered cluster to the next although both start from the
// same data, also in partitions that lost all replicas.
func TestVersionsGrowAcrossRecoveries(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	c := newNodes(t, 3, 3, 4)
	for id := range env.NodeID(3) {
		c.start("old", id+1, func(cfg *server.Config) { cfg.New, cfg.Replicas = true, 1 })
	}
	highest := requireVersionsAbove(t, c.client(1, 2, 3), 0)
	c.end()
	for _, name := range []string{"second", "third"} {
		require.NoError(t, os.Mkdir(c.data(name, 1), 0o700))
		_, talk := succeed(t, "apply", "--cluster", name, "--accept-empty-partitions", "--accept-data-loss", c.data("old", 1), c.data(name, 1)+"/")
		require.Contains(t, talk, "ALL DATA IS LOST")
		c.start(name, 1, func(cfg *server.Config) { cfg.Replicas = 1 })
		highest = requireVersionsAbove(t, c.client(1), highest)
		c.end()
	}
}
