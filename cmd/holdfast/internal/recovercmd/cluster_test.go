package recovercmd

import (
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
)

// hang only ends tests that hang; it says nothing about a busy machine.
const hang = 10 * time.Minute

// testNodes are real nodes that can belong to an old cluster or to a new one.
type testNodes struct {
	*servertest.Cluster
	t        *testing.T
	dir      string
	initial  int
	journals map[env.NodeID]*output.Buffer
}

// newNodes returns nodes that are down, of which some found a cluster.
func newNodes(t *testing.T, n, initial, partitions int) *testNodes {
	return &testNodes{
		Cluster: servertest.New(t, n, func(cfg *server.Config) { cfg.Partitions, cfg.New = partitions, false }),
		t:       t, dir: t.TempDir(), initial: initial, journals: map[env.NodeID]*output.Buffer{},
	}
}

func (c *testNodes) data(name string, id env.NodeID) string {
	return filepath.Join(c.dir, fmt.Sprint(name, id))
}

// start starts a node of the named cluster with the data directory of that name.
func (c *testNodes) start(cluster string, id env.NodeID, change func(*server.Config)) {
	c.t.Helper()
	c.journals[id] = &output.Buffer{}
	c.Start(id, func(cfg *server.Config) {
		cfg.ClusterName, cfg.Dir, cfg.Logger = cluster, c.data(cluster, id), slog.New(slog.NewTextHandler(c.journals[id], nil))
		maps.DeleteFunc(cfg.Members, func(member env.NodeID, _ string) bool { return int(member) > c.initial && member != id })
	}, change)
}

// found starts the initial members for the first time.
func (c *testNodes) found(cluster string) {
	for id := range env.NodeID(c.initial) {
		c.start(cluster, id+1, func(cfg *server.Config) { cfg.New = true })
	}
}

// end ends all nodes, some gracefully and some like a crash.
func (c *testNodes) end() {
	c.t.Helper()
	for id := range c.Running {
		if id%2 == 0 {
			c.Stop(id)
		} else {
			c.Kill(id)
		}
	}
}

func (c *testNodes) await(what string, is func() bool) {
	c.t.Helper()
	require.Eventually(c.t, is, hang, 20*time.Millisecond, what)
}

// awaitReplicas waits until each partition has count replicas that hold all acknowledged writes.
// A write is acknowledged once a majority has it, which need not include the nodes that survive.
func (c *testNodes) awaitReplicas(count int, keys map[string]uint64) {
	c.t.Helper()
	c.await("all replicas have all writes", func() bool {
		replicas, commit := map[uint64][]*kvpb.GroupStatus{}, map[uint64]uint64{}
		for _, s := range c.Running {
			st, err := s.Status(c.t.Context())
			if err != nil {
				return false
			}
			for _, g := range st.Groups {
				replicas[g.Group], commit[g.Group] = append(replicas[g.Group], g), max(commit[g.Group], g.Commit)
			}
		}
		for _, partition := range keys {
			lags := func(g *kvpb.GroupStatus) bool { return min(g.Applied, g.Durable) < commit[partition] }
			if len(replicas[partition]) < count || slices.ContainsFunc(replicas[partition], lags) {
				return false
			}
		}
		return true
	})
}

// client connects to some of the nodes.
func (c *testNodes) client(ids ...env.NodeID) *client.Client {
	c.t.Helper()
	return servertest.Dial(c.t, c.Endpoints(ids...)...)
}

func (c *testNodes) operators(id env.NodeID) kvpb.ClusterClient {
	return kvpb.NewClusterClient(grpctest.Connect(c.t, c.Members[id]))
}

// put writes keys, and returns the partition of each.
func put(t *testing.T, cl *client.Client, keys int) map[string]uint64 {
	t.Helper()
	partitions := map[string]uint64{}
	for i := range keys {
		key := fmt.Sprint("key", i)
		res, err := cl.Do(t.Context(), client.Op{Kind: client.KindPut, Key: []byte(key), Value: []byte("value of " + key)})
		require.NoError(t, err)
		partitions[key] = res.Partition
	}
	return partitions
}

// holdfast runs `recover` with arguments, and returns the exit code and both outputs.
func holdfast(t *testing.T, args ...string) (code int, out, talk string) {
	return testnode.Execute(t.Context(), "", args, Command)
}

// succeed is holdfast for commands that must succeed.
func succeed(t *testing.T, args ...string) (out, talk string) {
	t.Helper()
	code, out, talk := holdfast(t, args...)
	require.Zero(t, code, talk)
	return out, talk
}
