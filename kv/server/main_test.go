package server

import (
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/bubble"
)

// TestMain raises the default of -parallel. The tests mostly wait for elections, leases and disks,
// so more of them than processors can run at once.
func TestMain(m *testing.M) {
	parallel := 6
	if race.Enabled {
		parallel = 4
	}
	// The command line is parsed later, and takes precedence.
	if err := flag.Set("test.parallel", strconv.Itoa(max(parallel, runtime.GOMAXPROCS(0)))); err != nil {
		panic(err)
	}
	defer bubble.RemoveProgram()
	if m.Run() != 0 || bubbleAbandoned.Load() {
		return // Package testing exits with the result of m.Run.
	}
	if err := goleak.Find(); err != nil {
		log.Fatalf("goroutines have outlived the tests: %v", err)
	}
}

// hang is the time after which a wait is abandoned. It only ends tests that hang, and says nothing
// about a busy machine.
const hang = 10 * time.Minute

// eventually waits until a condition holds. The pauses grow with the wait, so that polling does not
// slow down the nodes on a busy machine.
func eventually(t testing.TB, holds func() bool, msgAndArgs ...any) {
	t.Helper()
	for began := time.Now(); !holds(); {
		waited := time.Since(began)
		if waited > hang {
			require.FailNow(t, "the condition never held", msgAndArgs...)
		}
		time.Sleep(min(2*time.Millisecond+waited/8, 250*time.Millisecond))
	}
}

// dialNode connects to a node until the test ends. Calls wait for the connection, since the first
// attempt to connect may time out on a busy machine.
func dialNode(t testing.TB, address string, open dial.Func) *grpc.ClientConn {
	if open == nil {
		open = environmentOf(t).dial
	}
	conn, err := dial.Node(address, open, grpc.WithDefaultCallOptions(grpc.WaitForReady(true)))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// cluster is n nodes with real files, on the network of the test's environment.
type cluster struct {
	t       testing.TB
	env     *environment
	dir     string
	members map[env.NodeID]string
	// reserved are listeners on the members' ports until the nodes use them.
	reserved map[string]net.Listener
	servers  map[env.NodeID]*Server
	clients  map[env.NodeID]kvpb.KVClient
	// tune, if set, changes the configuration of every node.
	tune func(*Config)
}

func newCluster(t testing.TB, n int) *cluster {
	testos.RequireServers(t)
	c := &cluster{
		t: t, env: environmentOf(t), dir: t.TempDir(), members: map[env.NodeID]string{}, reserved: map[string]net.Listener{},
		servers: map[env.NodeID]*Server{}, clients: map[env.NodeID]kvpb.KVClient{},
	}
	for id := env.NodeID(1); id <= env.NodeID(n); id++ {
		l := c.reservePort()
		address := l.Addr().String()
		c.members[id], c.reserved[address] = address, l
		c.clients[id] = kvpb.NewKVClient(dialNode(t, address, nil))
	}
	t.Cleanup(func() {
		for _, s := range c.servers {
			s.Kill()
		}
	})
	return c
}

// reservePort returns a listener on a port that nobody else gets while the test runs.
func (c *cluster) reservePort() net.Listener {
	if c.env.memory == nil {
		return testport.Listen(c.t)
	}
	l := must(c.env.listen("tcp", "127.0.0.1:0"))
	c.t.Cleanup(func() { _ = l.Close() })
	return l
}

// startCluster starts a new cluster. It does not wait for a leader. tune may be nil.
func startCluster(t testing.TB, n int, tune func(*Config)) *cluster {
	t.Helper()
	c := newCluster(t, n)
	c.tune = tune
	for _, id := range sortedIDs(c.members) {
		c.start(id, true)
	}
	return c
}

func withPartitions(n int) func(*Config) {
	return func(cfg *Config) { cfg.Partitions = n }
}

// forPartitions runs a subtest in virtual time for each number of partitions.
func forPartitions(t *testing.T, counts []int, test func(t *testing.T, partitions int)) {
	for _, partitions := range counts {
		runInVirtualTime(t, fmt.Sprint(partitions, " partitions"), func(t *testing.T) { test(t, partitions) })
	}
}

func (c *cluster) config(id env.NodeID, fresh bool) Config {
	cfg := Config{
		Node: id, ClusterName: "test", Version: "test", Members: c.members,
		Dir: filepath.Join(c.dir, fmt.Sprint("node", id)), New: fresh,
		Logger: slog.New(slog.DiscardHandler),
		Listen: func(network, address string) (net.Listener, error) {
			if l := c.reserved[address]; l != nil {
				delete(c.reserved, address)
				return l, nil
			}
			return c.env.listen(network, address)
		},
	}
	if c.env.memory != nil {
		cfg.Dial = c.env.dial
		cfg.Tuning.Clock = new(osio.ClockSince(time.Now())) // The default origin is in real time.
	}
	if c.tune != nil {
		c.tune(&cfg)
	}
	adjust := cfg.Tuning.Node
	cfg.Tuning.Node = func(n *node.Config, deps *node.Deps) {
		deps.Seed = c.env.nextSeed()
		if adjust != nil {
			adjust(n, deps)
		}
	}
	// With the race detector on a busy machine, a round trip often takes longer than the default
	// election timeout, and no leader would last.
	if race.Enabled && c.env.memory == nil && cfg.ElectionTimeout == 0 {
		cfg.HeartbeatInterval, cfg.ElectionTimeout = 200*time.Millisecond, time.Second
	}
	return cfg
}

func (c *cluster) start(id env.NodeID, fresh bool) *Server {
	c.t.Helper()
	return c.startWith(c.config(id, fresh))
}

func (c *cluster) startWith(cfg Config) *Server {
	c.t.Helper()
	s, err := Start(cfg)
	require.NoError(c.t, err)
	c.servers[cfg.Node] = s
	return s
}

// client returns a Go client. Unless cfg has endpoints, it only knows node 1.
func (c *cluster) client(cfg client.Config) *client.Client {
	if cfg.Endpoints == nil {
		cfg.Endpoints = []string{c.members[1]}
	}
	if cfg.Dialer == nil && c.env.memory != nil {
		cfg.Dialer = c.env.dial
	}
	cl, err := client.Dial(c.t.Context(), cfg)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = cl.Close() })
	return cl
}

// patientClient returns a Go client that only knows node 1, and whose requests do not time out.
func (c *cluster) patientClient() *client.Client {
	return c.client(client.Config{RequestTimeout: hang})
}

// connect is like patientClient, but the client knows all nodes.
func (c *cluster) connect() *client.Client {
	return c.client(client.Config{Endpoints: slices.Collect(maps.Values(c.members)), RequestTimeout: hang})
}

// stop ends a node gracefully.
func (c *cluster) stop(id env.NodeID) {
	c.t.Helper()
	require.NoError(c.t, c.servers[id].Stop(context.Background()))
	delete(c.servers, id)
}

// kill ends a node like a crash.
func (c *cluster) kill(id env.NodeID) {
	c.servers[id].Kill()
	delete(c.servers, id)
}

// leader waits until the running nodes agree on a running leader.
func (c *cluster) leader() (leader env.NodeID) {
	c.t.Helper()
	eventually(c.t, func() bool {
		leader = 0
		for id := range c.servers {
			l := env.NodeID(c.status(id).Groups[0].LeaderNode)
			if c.servers[l] == nil || (leader != 0 && leader != l) {
				return false
			}
			leader = l
		}
		return true
	})
	return leader
}

// put writes through one node until it succeeds; the write is idempotent.
func (c *cluster) put(via env.NodeID, key, value string) uint64 {
	c.t.Helper()
	var version uint64
	c.retry(func(ctx context.Context) error {
		resp, err := c.clients[via].Put(ctx, &kvpb.PutRequest{Key: []byte(key), Value: []byte(value)})
		version = resp.GetVersion()
		return err
	})
	return version
}

func (c *cluster) get(via env.NodeID, key string) (resp *kvpb.GetResponse) {
	c.t.Helper()
	c.retry(func(ctx context.Context) (err error) {
		resp, err = c.clients[via].Get(ctx, &kvpb.GetRequest{Key: []byte(key)})
		return err
	})
	return resp
}

// retry repeats a call that fails because there is currently no leader, or because the leader is
// handing over.
func (c *cluster) retry(call func(context.Context) error) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), hang)
	defer cancel()
	eventually(c.t, func() bool {
		err := call(ctx)
		require.Contains(c.t, []codes.Code{codes.OK, codes.Unavailable, codes.Unknown, codes.ResourceExhausted}, status.Code(err), "%v", err)
		return err == nil
	})
}
