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

// ProgressInterval lets a watch without events learn soon that it has caught up.
const ProgressInterval = 200 * time.Millisecond

// KeyspaceAddress returns the address of a keyspace that the cluster serves. The ports follow each
// other, from EtcdPort on.
func (n *Node) KeyspaceAddress(name string) string {
	position := slices.Index(n.Cluster.KeyspaceNames, name)
	if position < 0 {
		panic(fmt.Sprintf("inprocess: %v does not serve the keyspace %s", n, name))
	}
	return netip.AddrPortFrom(n.IP, EtcdPort+uint16(position)).String()
}

// EtcdAddress returns the address of the cluster's first keyspace. If there is none, nothing
// listens at it.
func (n *Node) EtcdAddress() string { return netip.AddrPortFrom(n.IP, EtcdPort).String() }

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

// DialKeyspace returns clients that connect with their first call. The caller must close them.
func (r *Run) DialKeyspace(name string) (all EtcdEndpoints) {
	for _, n := range r.Cluster.Nodes {
		c := DialEtcd(n.KeyspaceAddress(name), r.Operator.Dial)
		r.DrawTransport(&c, n, name)
		all = append(all, c)
	}
	return all
}

// Close closes all clients.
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
	// Model has executed all writes.
	Model *etcdmodel.Model
	// SeenBefore returns a revision that the keyspace had reached before a time.
	SeenBefore func(time.Time) int64
}
