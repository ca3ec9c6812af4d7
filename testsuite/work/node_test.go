package work_test

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
	"github.com/holdfastdb/holdfast/testsuite/work"
)

const (
	grpcAddress  = "10.0.0.1:7001"
	redisAddress = "10.0.0.1:6379"
	etcdAddress  = "10.0.0.1:2379"
)

// Goal: the front ends, the client and two-phase commit add only linear work to that of the state
// machines. Method: large calls through each API, to a real node in virtual time.
func TestCallsGrowLinearly(t *testing.T) {
	testsize.Require(t, testsize.Full)
	requireLinear(t, 32, map[string]func(*run){
		"Go": onNode(goCalls), "Store": onNode(storeCalls), "Redis": onNode(redisCalls), "etcd": onNode(etcdCalls),
	})
}

// caller is a scenario that calls a node. The node has the keys a0 to aN, in several partitions.
type caller struct {
	*run
	ctx    context.Context
	dial   func(ctx context.Context, address string) (net.Conn, error)
	client *client.Client
}

// onNode starts a node for a scenario.
func onNode(scenario func(*caller)) func(*run) {
	return func(r *run) {
		outer := r.t
		defer func() { r.t = outer }()
		synctest.Test(outer, func(t *testing.T) {
			r.t = t
			network := memnet.New(memnet.Options{})
			defer startNode(t, network).Kill()
			process := network.Start(netip.MustParseAddr("10.0.0.2"))
			goClient, err := client.Dial(t.Context(), client.Config{Endpoints: []string{grpcAddress}, Dialer: process.Dial})
			require.NoError(t, err)
			defer goClient.Close()

			c := &caller{run: r, ctx: t.Context(), dial: process.Dial, client: goClient}
			_, err = goClient.MultiPut(c.ctx, c.items(client.KindPut, 0, r.n))
			require.NoError(t, err)
			synctest.Wait()
			work.Steps.Store(0)
			scenario(c)
			synctest.Wait() // participants commit after the response
			r.steps = work.Steps.Load()
		})
	}
}

func startNode(t *testing.T, network *memnet.Network) *server.Server {
	process := network.Start(netip.MustParseAddrPort(grpcAddress).Addr())
	clock := osio.ClockSince(time.Now())
	s, err := server.Start(server.Config{
		Node: 1, ClusterName: "test", Members: map[env.NodeID]string{1: grpcAddress}, Partitions: 3, Replicas: 1, New: true,
		Listen: process.Listen, Dial: process.Dial, Insecure: true,
		RedisAddress: redisAddress, Etcd: []server.Keyspace{{Name: string(keyspaceName), Address: etcdAddress}},
		Dir: "/data", FS: storage.Files(memfs.NewDisk(1).Mount()), CacheBytes: 1 << 20,
		Logger: slog.New(slog.DiscardHandler), Tuning: server.Tuning{Clock: &clock, TailBytes: 4096, MemTableBytes: 1 << 20},
	})
	require.NoError(t, err)
	time.Sleep(2 * time.Second) // until the partitions exist
	return s
}
