package dev

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/build"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/serve"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/server"
)

const (
	clusterName = "dev"
	defaultPort = 7001
	maxNodes    = 9
	// stopTime bounds the time that nodes take to stop.
	stopTime = 10 * time.Second
)

// DefaultEndpoints are the addresses of a dev cluster of the default size.
func DefaultEndpoints() []string {
	var out []string
	for i := range 3 {
		out = append(out, net.JoinHostPort("127.0.0.1", strconv.Itoa(defaultPort+i)))
	}
	return out
}

// Shape describes a new cluster.
type Shape struct {
	// Nodes is the initial number of nodes.
	Nodes int
	// Partitions is the number of partitions, 0 for an unsharded cluster. AnyPartitions accepts the
	// number that the directory has.
	Partitions    int
	AnyPartitions bool
	// DeadAfter and ElectionTimeout are as in server.Config.
	DeadAfter, ElectionTimeout time.Duration
	// Secure uses certificates, as does a cluster that has them already.
	Secure bool
	// Redis is where node 1 serves Redis clients if it has a certificate, "" for nowhere.
	Redis string
	// Etcd has the keyspace that node 1 serves if it has a certificate.
	Etcd []server.Keyspace
}

// Cluster is several nodes in this process.
type Cluster struct {
	dir       string
	port      int
	mark      marker
	deadAfter time.Duration
	members   map[env.NodeID]string
	cut       *Cut
	certs     *certificates
	redis     string
	etcd      []server.Keyspace
	log       *slog.Logger
	servers   map[env.NodeID]*server.Server
	// stopped records how each node that is not running was stopped.
	stopped map[env.NodeID]string
	// electionTimeout is 0 for the default.
	electionTimeout time.Duration
}

// Start starts a cluster whose ports begin at port, with its data below dir.
func Start(dir string, shape Shape, port int, log *slog.Logger) (*Cluster, error) {
	c := &Cluster{
		dir: dir, port: port, deadAfter: shape.DeadAfter, redis: shape.Redis, etcd: shape.Etcd, members: map[env.NodeID]string{}, log: log,
		servers: map[env.NodeID]*server.Server{}, stopped: map[env.NodeID]string{}, electionTimeout: shape.ElectionTimeout,
	}
	var err error
	if c.mark, err = openMarker(dir, shape); err != nil {
		return nil, err
	}
	if c.certs, err = certificatesIn(dir, shape.Secure); err != nil {
		return nil, err
	}
	for _, id := range c.mark.inService() {
		c.members[id] = c.addressOf(id)
	}
	c.cut = NewCut(c.members)
	if err := writeMarker(dir, c.mark); err != nil {
		return nil, err
	}
	for _, id := range c.IDs() {
		if err := c.StartNode(id); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	c.mark.Formed = true
	if err := writeMarker(dir, c.mark); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (c *Cluster) addressOf(id env.NodeID) string {
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(c.port+int(id)-1))
}

// Sharded reports whether the cluster is sharded.
func (c *Cluster) Sharded() bool { return c.mark.Partitions > 0 }

// IDs are the nodes in order.
func (c *Cluster) IDs() []env.NodeID { return slices.Sorted(maps.Keys(c.members)) }

// Endpoints are the nodes' addresses in order.
func (c *Cluster) Endpoints() []string {
	var out []string
	for _, id := range c.IDs() {
		out = append(out, c.members[id])
	}
	return out
}

// StartNode starts a node that is not running.
func (c *Cluster) StartNode(id env.NodeID) error {
	tlsDir, err := c.certs.node(id)
	if err != nil {
		return err
	}
	redis, etcd := "", []server.Keyspace(nil)
	if id == 1 && c.certs != nil {
		redis, etcd = c.redis, c.etcd
	}
	s, err := server.Start(server.Config{
		Node: id, ClusterName: clusterName, Version: build.Version(), Members: c.members,
		Dial: c.cut.Dialer(id), Dir: filepath.Join(c.dir, fmt.Sprintf("node-%d", id)), Logger: c.log,
		New: !c.mark.Formed, Join: c.mark.Joining == id, Partitions: c.mark.Partitions, DeadAfter: c.deadAfter,
		MaxFiles: osio.MaxFiles() / mostNodes, TLSDir: tlsDir, RedisAddress: redis, Etcd: etcd, ElectionTimeout: c.electionTimeout,
		Load: func() int { return 1 }, // all nodes share this process, so others could not help a busy one
	})
	if err != nil {
		return serve.Explain(fmt.Errorf("cannot start node %d: %w", id, err),
			fmt.Sprintf("use other ports, e.g. `holdfast dev --port %d`; to use a dev cluster that is already running, run `holdfast shell`", defaultPort+100))
	}
	c.servers[id] = s
	delete(c.stopped, id)
	return nil
}

// StopNode shuts a node down gracefully.
func (c *Cluster) StopNode(ctx context.Context, id env.NodeID) error {
	s := c.servers[id]
	delete(c.servers, id)
	c.stopped[id] = "stopped"
	err := s.Stop(ctx)
	if ctx.Err() == nil {
		return err
	}
	// After a timeout or Ctrl-C the node stops without transferring leadership. START needs it to
	// be gone.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTime)
	defer cancel()
	return s.Stop(ctx)
}

// KillNode stops a node as a crash would (DEV-1).
func (c *Cluster) KillNode(id env.NodeID) {
	s := c.servers[id]
	delete(c.servers, id)
	c.stopped[id] = "killed"
	s.Kill()
}

// Status returns the status of a node, or nil if it is not running.
func (c *Cluster) Status(ctx context.Context, id env.NodeID) (*kvpb.NodeStatus, error) {
	s := c.servers[id]
	if s == nil {
		return nil, nil
	}
	return s.Status(ctx)
}

// Close shuts all nodes down gracefully.
func (c *Cluster) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), stopTime)
	defer cancel()
	var errs []error
	for _, id := range c.IDs() {
		if c.servers[id] != nil {
			errs = append(errs, c.StopNode(ctx, id))
		}
	}
	return errors.Join(errs...)
}
