package etcdclients

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"log"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"

	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/testsuite/live"
)

// hang is the time after which a test stops waiting, however busy the machine is.
const hang = 3 * time.Minute

var program = flag.String("holdfast", "", "the absolute path of the program to test (default: build it)")

func TestMain(m *testing.M) {
	flag.Parse()
	defer live.RemoveSharedProgram()
	if *program == "" {
		if err := buildProgram(); err != nil {
			log.Panic(err)
		}
	}
	m.Run()
}

// buildProgram builds in the main module, whose tests have left the result in Go's cache.
func buildProgram() error {
	if err := os.Chdir("../../.."); err != nil {
		return err
	}
	var err error
	*program, err = live.SharedProgram()
	return cmp.Or(err, os.Chdir("testsuite/compat/etcdclients"))
}

// patient returns a context that ends only if something hangs.
func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), hang)
	t.Cleanup(cancel)
	return ctx
}

// eventually repeats an attempt until it succeeds.
func eventually(t *testing.T, what string, attempt func() error) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(min(10*time.Millisecond+time.Since(began)/10, time.Second)) {
		err := attempt()
		if err == nil {
			return
		}
		require.False(t, t.Failed() || time.Since(began) > hang, "waiting for %s: %v", what, err)
	}
}

// cluster is a Holdfast cluster of real processes, each of which serves the keyspace "test".
type cluster struct {
	*live.Cluster
	t *testing.T
	// ports has the etcd address of each node, in the order of their IDs.
	ports []string
}

// startCluster starts a cluster, which must be sharded if it has several nodes. With a directory of
// `holdfast certs create`, the nodes use TLS.
func startCluster(t *testing.T, nodes, partitions int, certs string) *cluster {
	return startClusterWith(t, nodes, partitions, certs, func(_ uint64, argv []string) []string { return argv })
}

// startClusterWith is startCluster with a change to the command line of each node.
func startClusterWith(t *testing.T, nodes, partitions int, certs string, change func(id uint64, argv []string) []string) *cluster {
	c := &cluster{t: t}
	for range nodes {
		c.ports = append(c.ports, testport.Address(t))
	}
	cfg := live.ClusterConfig{Dir: t.TempDir(), Name: "judges", Nodes: nodes, Partitions: partitions}
	if certs != "" {
		cfg.TLSDir = filepath.Join(certs, "operator")
	}
	cfg.Command = func(nodes *live.Cluster, id uint64) (string, []string) {
		args := nodes.Args(id, "--new", "--etcd-listen", "test="+c.ports[id-1])
		if certs != "" {
			args = append(args, "--tls-dir", filepath.Join(certs, fmt.Sprint("node-", id)))
		}
		argv := change(id, append([]string{*program}, args...))
		return argv[0], argv[1:]
	}
	var err error
	c.Cluster, err = live.NewCluster(cfg)
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, c.Close())
		if t.Failed() {
			t.Log(c.Tails())
		}
	})
	require.NoError(t, c.StartAll(patient(t), c.Ids()...))
	if nodes > 1 {
		require.NoError(t, c.AtRest(patient(t), c.Ids()...))
	}
	return c
}

// leader returns the node that leads the keyspace in a sharded cluster. Nothing else is written
// to, so its partition is the one with the longest log.
func (c *cluster) leader() (leader uint64) {
	eventually(c.t, "a leader", func() error {
		var longest uint64
		for _, id := range c.Up() {
			status, err := c.Status(c.t.Context(), id)
			if err != nil {
				return err
			}
			for _, g := range status.Groups {
				if g.Group != placement.MetaGroup && g.Commit > longest {
					longest, leader = g.Commit, g.LeaderNode
				}
			}
		}
		if leader == 0 {
			return fmt.Errorf("the partition with %d entries has none", longest)
		}
		return nil
	})
	return leader
}

// disturb kills the leader of the keyspace, and then restarts all nodes in turn. It calls work
// before the first fault, while each node is down, and at the end.
func (c *cluster) disturb(work func()) {
	whileDown := func(id uint64) {
		work()
		require.NoError(c.t, c.Start(patient(c.t), id))
		require.NoError(c.t, c.AtRest(patient(c.t), c.Ids()...))
	}
	work()
	leader := c.leader()
	c.t.Logf("killing node %d", leader)
	require.NoError(c.t, c.Kill9(patient(c.t), leader))
	whileDown(leader)
	for _, id := range c.Ids() {
		c.t.Logf("restarting node %d", id)
		require.NoError(c.t, c.Stop(patient(c.t), id))
		whileDown(id)
	}
	work()
}

// urls returns the etcd ports as a list for a command line.
func (c *cluster) urls() string { return "http://" + strings.Join(c.ports, ",http://") }

// connect returns a client of all nodes.
func (c *cluster) connect(cfg clientv3.Config) *clientv3.Client {
	cfg.Endpoints, cfg.Logger = c.ports, zap.NewNop()
	client, err := clientv3.New(cfg)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = client.Close() })
	return client
}

// startEtcd returns the address of a new etcd. It runs in this process, which saves linking it.
func startEtcd(t *testing.T) string { return startEtcdWith(t, func(*embed.Config) {}) }

func startEtcdWith(t *testing.T, change func(*embed.Config)) string {
	clients := []url.URL{{Scheme: "http", Host: testport.Address(t)}}
	peers := []url.URL{{Scheme: "http", Host: testport.Address(t)}}
	cfg := embed.NewConfig()
	cfg.Dir, cfg.UnsafeNoFsync, cfg.ZapLoggerBuilder = t.TempDir(), true, embed.NewZapLoggerBuilder(zap.NewNop())
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls = clients, clients
	cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = peers, peers
	cfg.InitialCluster = cfg.InitialClusterFromName(cfg.Name)
	change(cfg)
	etcd, err := embed.StartEtcd(cfg)
	require.NoError(t, err)
	t.Cleanup(etcd.Close)
	select {
	case <-etcd.Server.ReadyNotify():
	case <-patient(t).Done():
		require.FailNow(t, "etcd does not start")
	}
	return clients[0].Host
}
