package inprocess

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/etcddialog"
)

// The keyspaces of a run. One name extends another, and those two keyspaces have the same keys, so
// that a node which confuses them gives wrong responses.
const (
	sequentialKeyspace = "chaos"
	crowdedKeyspace    = "chaos-2"
	visitedKeyspace    = "visited"
	lockedKeyspace     = "locked"
	// operatedKeyspace gets a quota, full disks and a mistyped name.
	operatedKeyspace = "operated"
)

// keyspacePorts leaves a gap for the keyspace of the load trials.
var keyspacePorts = map[string]uint16{
	sequentialKeyspace: etcdPort, crowdedKeyspace: etcdPort + 2, visitedKeyspace: etcdPort + 3, operatedKeyspace: etcdPort + 4,
	lockedKeyspace: etcdPort + 5,
}

// progressInterval lets a watch without events learn soon that it has caught up.
const progressInterval = 200 * time.Millisecond

func (n *Node) keyspaceAddress(name string) string {
	return netip.AddrPortFrom(n.ip, keyspacePorts[name]).String()
}

// etcdAddress returns the address of the cluster's first keyspace. If there is none, nothing
// listens at it.
func (n *Node) etcdAddress() string {
	if names := n.cluster.keyspaces; len(names) > 0 {
		return n.keyspaceAddress(names[0])
	}
	return n.keyspaceAddress(sequentialKeyspace)
}

// serveKeyspace lets all nodes serve a keyspace. Call it before they start.
func (c *Cluster) serveKeyspace(name string) {
	if slices.Contains(c.keyspaces, name) {
		return
	}
	c.keyspaces = append(c.keyspaces, name)
	c.Configure = append(c.Configure, func(n *Node, cfg *server.Config) {
		cfg.Etcd = append(cfg.Etcd, server.Keyspace{Name: name, Address: n.keyspaceAddress(name)})
		cfg.EtcdProgressInterval = progressInterval
	})
}

// dialEtcd returns a client of a port, which connects with its first call.
func dialEtcd(address string, open dial.Func) etcdtest.Client {
	c, err := etcdtest.Dial(address, open)
	if err != nil {
		panic(fmt.Sprintf("inprocess: %v", err))
	}
	return c
}

// etcdEndpoints has the operator's client of one keyspace for each node.
type etcdEndpoints []etcdtest.Client

func (r *Run) dialKeyspace(name string) (all etcdEndpoints) {
	for _, n := range r.Cluster.Nodes {
		c := dialEtcd(n.keyspaceAddress(name), r.Operator.Dial)
		r.drawTransport(&c, n, name)
		all = append(all, c)
	}
	return all
}

func (e etcdEndpoints) close() {
	for _, c := range e {
		c.Close()
	}
}

// etcdPatience is enough for any call to a healed cluster. A node that was removed, or whose disk
// hangs, may never respond.
const etcdPatience = 3 * time.Second

// insist makes a call through one node after the other, until it succeeds or ctx ends.
func (e etcdEndpoints) insist(ctx context.Context, m etcdtest.Method, req, resp proto.Message) error {
	attempts := 0
	return persist(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, etcdPatience)
		defer cancel()
		attempts++
		return e[attempts%len(e)].Call(ctx, m, req, resp)
	})
}

func allEtcdKeys() *etcdpb.RangeRequest {
	return &etcdpb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}
}

func allEtcdChanges(from int64) *etcdpb.WatchCreateRequest {
	return &etcdpb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: from}
}

// etcdOutcome returns what the error of a write says about its effect.
func etcdOutcome(err error) history.Outcome {
	text := status.Convert(err).Message()
	_, rejected := etcddialog.FailureOf(err)
	switch {
	case err == nil:
		return history.OK
	case rejected, text == etcddialog.NoLeader, text == etcddialog.Overloaded:
		return history.Failed
	}
	return history.Unknown
}

func failedWith(err error, f etcdpb.Failure) bool {
	got, _ := etcddialog.FailureOf(err)
	return got == f
}

func isCompacted(err error) bool { return failedWith(err, etcdpb.Failure_COMPACTED) }

func equalMessages[M proto.Message](a, b []M) bool {
	return slices.EqualFunc(a, b, func(x, y M) bool { return proto.Equal(x, y) })
}
