package servertest

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/server"
)

// Timeout is a request timeout that even a very busy machine does not reach.
const Timeout = 10 * time.Minute

// T is the part of testing.TB that a cluster needs.
type T interface {
	testport.T
	testos.T
}

// Cluster is a number of nodes with IDs from 1. It is not safe for concurrent use.
type Cluster struct {
	// Members has the addresses of all nodes. A node that is down refuses connections.
	Members map[env.NodeID]string
	// Running has the nodes that are up.
	Running map[env.NodeID]*server.Server

	t         testport.T
	dir       string
	configure func(*server.Config)
	started   map[env.NodeID]bool
}

// New returns a cluster whose nodes are down. If configure is not nil, it changes the configuration
// of a node before each start. By default the cluster is unsharded, all nodes are initial members,
// and New is set for the first start of each.
func New(t T, nodes int, configure func(*server.Config)) *Cluster {
	t.Helper()
	testos.RequireServers(t)
	dir, err := os.MkdirTemp("", "holdfast-servertest-")
	check(t, err)
	t.Cleanup(func() { check(t, os.RemoveAll(dir)) })
	c := &Cluster{
		Members: map[env.NodeID]string{}, Running: map[env.NodeID]*server.Server{},
		t: t, dir: dir, configure: configure, started: map[env.NodeID]bool{},
	}
	for id := range env.NodeID(nodes) {
		c.Members[id+1] = testport.Address(t)
	}
	return c
}

// Start is New, and also starts all nodes. It does not wait for a leader.
func Start(t T, nodes int, configure func(*server.Config)) *Cluster {
	t.Helper()
	c := New(t, nodes, configure)
	for id := range env.NodeID(nodes) {
		c.Start(id + 1)
	}
	return c
}

// Start starts a node that is down. The changes apply only to this start.
func (c *Cluster) Start(id env.NodeID, changes ...func(*server.Config)) {
	c.t.Helper()
	cfg := server.Config{
		Node: id, ClusterName: "test", Version: "test", Members: maps.Clone(c.Members),
		Dir: filepath.Join(c.dir, fmt.Sprint(id)), New: !c.started[id], Logger: slog.New(slog.DiscardHandler),
	}
	if len(c.Members) > 1 {
		cfg.ElectionTimeout = time.Second // A busy machine must not keep deposing the leaders.
	}
	for _, change := range append([]func(*server.Config){c.configure}, changes...) {
		if change != nil {
			change(&cfg)
		}
	}
	s, err := server.Start(cfg)
	check(c.t, err)
	c.t.Cleanup(s.Kill)
	c.Running[id], c.started[id] = s, true
}

// Stop ends a node gracefully.
func (c *Cluster) Stop(id env.NodeID) {
	c.t.Helper()
	check(c.t, c.Running[id].Stop(context.Background()))
	delete(c.Running, id)
}

// Kill ends a node like a crash.
func (c *Cluster) Kill(id env.NodeID) {
	c.Running[id].Kill()
	delete(c.Running, id)
}

// Endpoints returns the addresses of the given nodes, or of all nodes if none is given.
func (c *Cluster) Endpoints(ids ...env.NodeID) []string {
	if len(ids) == 0 {
		ids = slices.Sorted(maps.Keys(c.Members))
	}
	var endpoints []string
	for _, id := range ids {
		endpoints = append(endpoints, c.Members[id])
	}
	return endpoints
}

// Dial returns a client that is closed when the test ends.
func Dial(t testport.T, endpoints ...string) *client.Client {
	t.Helper()
	c, err := client.Dial(context.Background(), client.Config{Endpoints: endpoints, RequestTimeout: Timeout})
	check(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func check(t testport.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
