package inprocess

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/server"
)

// The keyspaces of a run. One name extends another, and those two keyspaces have the same keys, so
// that a node which confuses them gives wrong responses.
const (
	SequentialKeyspace = "chaos"
	CrowdedKeyspace    = "chaos-2"
	VisitedKeyspace    = "visited"
	LockedKeyspace     = "locked"
	// OperatedKeyspace gets a quota, full disks and a mistyped name.
	OperatedKeyspace = "operated"
)

// keyspacePorts leaves a gap for the keyspace of the load trials.
var keyspacePorts = map[string]uint16{
	SequentialKeyspace: EtcdPort, CrowdedKeyspace: EtcdPort + 2, VisitedKeyspace: EtcdPort + 3, OperatedKeyspace: EtcdPort + 4,
	LockedKeyspace: EtcdPort + 5,
}

// ProgressInterval lets a watch without events learn soon that it has caught up.
const ProgressInterval = 200 * time.Millisecond

func (n *Node) KeyspaceAddress(name string) string {
	return netip.AddrPortFrom(n.IP, keyspacePorts[name]).String()
}

// EtcdAddress returns the address of the cluster's first keyspace. If there is none, nothing
// listens at it.
func (n *Node) EtcdAddress() string {
	if names := n.Cluster.KeyspaceNames; len(names) > 0 {
		return n.KeyspaceAddress(names[0])
	}
	return n.KeyspaceAddress(SequentialKeyspace)
}

// ServeKeyspace lets all nodes serve a keyspace. Call it before they start.
func (c *Cluster) ServeKeyspace(name string) {
	if slices.Contains(c.KeyspaceNames, name) {
		return
	}
	c.KeyspaceNames = append(c.KeyspaceNames, name)
	c.Configure = append(c.Configure, func(n *Node, cfg *server.Config) {
		cfg.Etcd = append(cfg.Etcd, server.Keyspace{Name: name, Address: n.KeyspaceAddress(name)})
		cfg.EtcdProgressInterval = ProgressInterval
	})
}

// DialEtcd returns a client of a port, which connects with its first call.
func DialEtcd(address string, open dial.Func) etcdtest.Client {
	c, err := etcdtest.Dial(address, open)
	if err != nil {
		panic(fmt.Sprintf("inprocess: %v", err))
	}
	return c
}

// EtcdEndpoints has the operator's client of one keyspace for each node.
type EtcdEndpoints []etcdtest.Client

func (r *Run) DialKeyspace(name string) (all EtcdEndpoints) {
	for _, n := range r.Cluster.Nodes {
		c := DialEtcd(n.KeyspaceAddress(name), r.Operator.Dial)
		r.DrawTransport(&c, n, name)
		all = append(all, c)
	}
	return all
}

func (e EtcdEndpoints) Close() {
	for _, c := range e {
		c.Close()
	}
}

// EtcdPatience is enough for any call to a healed cluster. A node that was removed, or whose disk
// hangs, may never respond.
const EtcdPatience = 3 * time.Second

// Insist makes a call through one node after the other, until it succeeds or ctx ends.
func (e EtcdEndpoints) Insist(ctx context.Context, m etcdtest.Method, req, resp proto.Message) error {
	attempts := 0
	return Persist(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, EtcdPatience)
		defer cancel()
		attempts++
		return e[attempts%len(e)].Call(ctx, m, req, resp)
	})
}

// DrawTransport decides whether the client of a node's keyspace uses HTTP/2 and gzip.
func (r *Run) DrawTransport(c *etcdtest.Client, n *Node, name string) {
	s := r.Stream(fmt.Sprint("etcd transport ", name, n.IP))
	c.HTTP2 = s.IntN(2) == 0
	c.Gzip = s.IntN(3) == 0
}

// KeyspaceHistory is what the clients of a keyspace know about it at their end.
type KeyspaceHistory struct {
	Name string
	// Models explain all responses. One of them has the true history.
	Models []*etcdmodel.Model
	// SeenBefore returns a revision that the keyspace had reached before a time. It may be nil.
	SeenBefore func(time.Time) int64
}
