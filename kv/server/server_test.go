package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"

	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// Three nodes serve reads and writes on any node, continue when the leader is killed, and still
// have everything after that node and then all nodes restarted.
func TestClusterSurvivesKillsAndRestarts(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	leader := c.leader()
	var versions []uint64
	for i := range 20 {
		versions = append(versions, c.put(env.NodeID(i%3+1), fmt.Sprint("key", i), fmt.Sprint("value", i)))
	}
	require.IsIncreasing(t, versions)
	c.retry(func(ctx context.Context) error {
		_, err := c.clients[leader].Erase(ctx, &kvpb.EraseRequest{Key: []byte("key19")})
		return err
	})

	c.kill(leader)
	other := leader%3 + 1
	c.put(other, "after", "kill")
	require.Equal(t, "value0", string(c.get(other, "key0").Value))

	c.start(leader, false)
	require.Equal(t, "kill", string(c.get(leader, "after").Value))

	for id := range c.members {
		c.stop(id)
	}
	for id := range c.members {
		c.start(id, false)
	}
	for i := range 19 {
		got := c.get(env.NodeID(i%3+1), fmt.Sprint("key", i))
		require.Equal(t, fmt.Sprint("value", i), string(got.Value))
		require.Equal(t, versions[i], got.Version)
	}
	require.False(t, c.get(1, "key19").Found)
	require.Equal(t, "kill", string(c.get(2, "after").Value))
}

// SRV-3: every request in flight on a stream gets an answer when the node is stopped.
func TestStopAnswersStreams(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	s := c.start(1, true)
	c.put(1, "a", "b")
	stream, err := c.clients[1].Stream(t.Context())
	require.NoError(t, err)
	const n = 2000
	batch := &kvpb.RequestBatch{}
	for i := range n {
		batch.Requests = append(batch.Requests, &kvpb.Request{
			Id: uint64(i), Kind: kvpb.RequestKind_WRITE,
			Ops: []*kvpb.Op{{Kind: kvpb.OpKind_PUT, Key: []byte("k"), Value: make([]byte, 1000)}},
		})
	}
	require.NoError(t, stream.Send(batch))
	first, err := stream.Recv()
	require.NoError(t, err)
	answered := len(first.Responses)
	stopped := make(chan error, 1)
	go func() { stopped <- s.Stop(context.Background()) }()
	for answered < n {
		more, err := stream.Recv()
		require.NoError(t, err)
		for _, r := range more.Responses {
			require.Contains(t, []kvpb.Code{kvpb.Code_OK, kvpb.Code_UNAVAILABLE, kvpb.Code_OUTCOME_UNKNOWN}, r.Code)
		}
		answered += len(more.Responses)
	}
	require.NoError(t, <-stopped)
	require.NoError(t, s.Stop(t.Context()), "stopping twice is allowed")
	// The loop has ended, so the node may be called from here.
	var last *kvpb.Response
	s.node.Request(batch.Requests[0], func(resp *kvpb.Response) { last = resp })
	require.Equal(t, kvpb.Code_UNAVAILABLE, last.Code, "the node was told to stop")
	delete(c.servers, 1)
}

// SRV-1: each failure of Start has its own error, and leaves neither port nor lock behind.
func TestStartFailures(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()

	cfg := c.config(1, true)
	cfg.ListenAddress = taken.Addr().String()
	_, err = Start(cfg)
	require.ErrorIs(t, err, ErrAddressInUse)
	le, ok := errors.AsType[*ListenError](err)
	require.True(t, ok)
	require.Equal(t, cfg.ListenAddress, le.Address)

	cfg = c.config(1, true)
	cfg.MetricsAddress = taken.Addr().String()
	_, err = Start(cfg)
	require.ErrorIs(t, err, ErrAddressInUse)

	_, err = Start(c.config(1, false))
	require.ErrorIs(t, err, datadir.ErrEmpty)

	c.start(1, true)
	c.put(1, "k", "v")
	same := c.config(1, false)
	same.ListenAddress = "127.0.0.1:0"
	_, err = Start(same)
	require.ErrorIs(t, err, datadir.ErrLocked)
	c.stop(1)

	require.NoError(t, os.RemoveAll(filepath.Join(c.config(1, false).Dir, "wal")))
	_, err = Start(c.config(1, true))
	require.ErrorIs(t, err, datadir.ErrDataMissing)
}

// A node that ran keeps the initial members of its cluster, whatever list it is started with later:
// with more nodes in the list it still leads alone, and without the others it still waits for them.
func TestInitialMembersDoNotChange(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	c.put(1, "k", "v")
	c.stop(1)
	cfg := c.config(1, false)
	cfg.Members = map[env.NodeID]string{1: c.members[1], 2: testport.Address(t), 3: testport.Address(t)}
	c.startWith(cfg)
	require.Equal(t, "v", string(c.get(1, "k").Value))

	c = startCluster(t, 3, nil)
	c.put(1, "k", "v")
	for id := range c.members {
		c.stop(id)
	}
	cfg = c.config(1, false)
	cfg.Members = map[env.NodeID]string{1: c.members[1]}
	c.startWith(cfg)
	c.start(2, false)
	require.Equal(t, "v", string(c.get(2, "k").Value))
	require.Equal(t, []uint64{1, 2, 3}, c.group(1).Voters)
}

// Mistakes in the configuration are reported before anything is opened.
func TestConfigurationMistakes(t *testing.T) {
	good := Config{Node: 1, ClusterName: "c", Dir: t.TempDir(), Members: map[env.NodeID]string{1: "127.0.0.1:1"}}
	for want, spoil := range map[string]func(*Config){
		"node id must be 1 to 4294967295, got 0": func(c *Config) { c.Node = 0 },
		"cluster name is missing":                func(c *Config) { c.ClusterName = "" },
		"data directory is missing":              func(c *Config) { c.Dir = "" },
		"not in the member list":                 func(c *Config) { c.Node = 2 },
		"got 4294967296":                         func(c *Config) { c.Node = 1 << 32; c.Members[1<<32] = "127.0.0.1:1" },
		"must be HOST:PORT":                      func(c *Config) { c.Members = map[env.NodeID]string{1: "localhost"} },
	} {
		cfg := good
		cfg.Members = maps.Clone(good.Members)
		spoil(&cfg)
		_, err := Start(cfg)
		require.ErrorContains(t, err, want)
	}
}

// An ephemeral node has an in-memory file system, and keeps its data after a kill if it gets the
// same one.
func TestEphemeralNode(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	fs := storage.Files(vfs.NewMem())
	for round := range 2 {
		cfg := c.config(1, round == 0)
		cfg.FS, cfg.Dir = fs, "/data"
		c.startWith(cfg)
		if round == 0 {
			c.put(1, "k", "v")
			c.kill(1)
		}
	}
	require.Equal(t, "v", string(c.get(1, "k").Value))
}

// SRV-4: a node whose engine failed reports it: in Failed, in Status and in its health.
func TestFailureIsShown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	s := c.start(1, true)
	c.put(1, "k", "v")
	conn := dialNode(t, s.Addr(), nil)
	health := healthpb.NewHealthClient(conn)
	check := func() healthpb.HealthCheckResponse_ServingStatus {
		resp, err := health.Check(t.Context(), &healthpb.HealthCheckRequest{})
		require.NoError(t, err)
		return resp.Status
	}
	require.Equal(t, healthpb.HealthCheckResponse_SERVING, check())
	s.loop.Post(func() { s.engineFailed(s.engine, errors.New("disk on fire")) })
	require.ErrorContains(t, <-s.Failed(), "disk on fire")
	require.Equal(t, healthpb.HealthCheckResponse_NOT_SERVING, check())
	st, err := kvpb.NewClusterClient(conn).Status(t.Context(), &kvpb.StatusRequest{})
	require.NoError(t, err)
	require.Contains(t, st.Failure, "disk on fire")
	_, err = c.clients[1].Get(t.Context(), &kvpb.GetRequest{Key: []byte("k")})
	require.ErrorContains(t, err, "disk on fire")
	c.stop(1)
}

// Tools can list the services without a .proto file: reflection is on.
func TestReflection(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	conn := dialNode(t, c.start(1, true).Addr(), nil)
	stream, err := reflectionpb.NewServerReflectionClient(conn).ServerReflectionInfo(t.Context())
	require.NoError(t, err)
	require.NoError(t, stream.Send(&reflectionpb.ServerReflectionRequest{
		MessageRequest: &reflectionpb.ServerReflectionRequest_ListServices{},
	}))
	resp, err := stream.Recv()
	require.NoError(t, err)
	var names []string
	for _, s := range resp.GetListServicesResponse().Service {
		names = append(names, s.Name)
	}
	require.Subset(t, names, []string{"holdfast.v1.KV", "holdfast.v1.Cluster", "grpc.health.v1.Health"})
}

// The HTTP listener serves the node's metrics, the log's commit times among them.
func TestMetricsAreServed(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, func(cfg *Config) { cfg.MetricsAddress = "127.0.0.1:0" })
	c.put(1, "k", "v")
	_, body := httpGet(t, c.servers[1], "/metrics")
	require.Contains(t, body, `holdfast_responses_total{code="OK"} 1`)
	require.Regexp(t, `holdfast_job_seconds_count\{lane="wal"\} [1-9]`, body)
}
