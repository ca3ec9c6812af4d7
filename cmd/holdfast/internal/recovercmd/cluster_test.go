package recovercmd

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/output"
)

// hang only ends tests that hang; it says nothing about a busy machine.
const hang = 10 * time.Minute

// nodes are real nodes in this process, on loopback ports.
type testNodes struct {
	t          *testing.T
	dir        string
	partitions int
	initial    int
	members    map[env.NodeID]string
	reserved   map[string]net.Listener
	running    map[env.NodeID]*server.Server
	journals   map[env.NodeID]*output.Buffer
}

// newNodes reserves ports for nodes, of which some found a cluster. None runs yet.
func newNodes(t *testing.T, n, initial, partitions int) *testNodes {
	c := &testNodes{
		t: t, dir: t.TempDir(), partitions: partitions, initial: initial, members: map[env.NodeID]string{},
		reserved: map[string]net.Listener{}, running: map[env.NodeID]*server.Server{}, journals: map[env.NodeID]*output.Buffer{},
	}
	for id := range env.NodeID(n) {
		l := testport.Listen(t)
		c.members[id+1], c.reserved[l.Addr().String()] = l.Addr().String(), l
	}
	t.Cleanup(func() {
		for _, s := range c.running {
			s.Kill()
		}
		for _, l := range c.reserved {
			_ = l.Close()
		}
	})
	return c
}

func (c *testNodes) data(name string, id env.NodeID) string {
	return filepath.Join(c.dir, fmt.Sprint(name, id))
}

// start starts a node of the named cluster with the data directory of that name.
func (c *testNodes) start(cluster string, id env.NodeID, change func(*server.Config)) {
	c.t.Helper()
	c.journals[id] = &output.Buffer{}
	cfg := server.Config{
		Node: id, ClusterName: cluster, Members: map[env.NodeID]string{}, Dir: c.data(cluster, id), Partitions: c.partitions,
		Logger: slog.New(slog.NewTextHandler(c.journals[id], nil)), ElectionTimeout: time.Second,
		Listen: func(network, address string) (net.Listener, error) {
			if l := c.reserved[address]; l != nil {
				delete(c.reserved, address)
				return l, nil
			}
			return net.Listen(network, address)
		},
	}
	for member := range env.NodeID(c.initial) {
		cfg.Members[member+1] = c.members[member+1]
	}
	cfg.Members[id] = c.members[id]
	if change != nil {
		change(&cfg)
	}
	s, err := server.Start(cfg)
	require.NoError(c.t, err)
	c.running[id] = s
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
	for id, s := range c.running {
		if id%2 == 0 {
			require.NoError(c.t, s.Stop(context.Background()))
		} else {
			s.Kill()
		}
	}
	clear(c.running)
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
		for _, s := range c.running {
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
	var endpoints []string
	for _, id := range ids {
		endpoints = append(endpoints, c.members[id])
	}
	cl, err := client.Dial(c.t.Context(), client.Config{Endpoints: endpoints, RequestTimeout: hang})
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = cl.Close() })
	return cl
}

func (c *testNodes) operators(id env.NodeID) kvpb.ClusterClient {
	c.t.Helper()
	conn, err := dial.Node(c.members[id], nil)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close() })
	return kvpb.NewClusterClient(conn)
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
	t.Helper()
	var stdout, stderr bytes.Buffer
	c := Command(&style.Streams{Out: &stdout, Err: &stderr})
	c.SetArgs(args)
	c.SilenceErrors, c.SilenceUsage = true, true
	err := c.ExecuteContext(t.Context())
	if err != nil {
		stderr.WriteString(exit.Text(err))
	}
	return exit.Code(err), stdout.String(), stderr.String()
}

// succeed is holdfast for commands that must succeed.
func succeed(t *testing.T, args ...string) (out, talk string) {
	t.Helper()
	code, out, talk := holdfast(t, args...)
	require.Zero(t, code, talk)
	return out, talk
}
