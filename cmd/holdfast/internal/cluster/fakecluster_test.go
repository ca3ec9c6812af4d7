package cluster

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeCluster is the state shared by the fake nodes of a test.
type fakeCluster struct {
	t       *testing.T
	stop    context.Context
	network testnode.Network

	mu     sync.Mutex
	nodes  map[uint64]*fakeNode
	leader uint64
	term   uint64
	// asks counts the requests to the leader. changes are the requested changes, in order.
	asks    int
	changes []*kvpb.ChangeMembersRequest
	// reply is the leader's response to the nth request, from 1; nil means done at once.
	reply func(n int) *kvpb.ChangeMembersResponse
	// transfer is the leader's reaction to a transfer; nil obeys.
	transfer func(to uint64) *kvpb.TransferLeaderResponse
	// shards are the partitions, nil in an unsharded cluster.
	shards *fakeShards
}

// fakeNode is a kvpb Cluster server. status replaces the usual status.
type fakeNode struct {
	kvpb.UnimplementedClusterServer
	c       *fakeCluster
	id      uint64
	address string
	status  func() *kvpb.NodeStatus
	// placement replaces the usual response.
	placement *kvpb.PlacementResponse
	// hint is the leader that it names instead of the real one.
	hint uint64
	// silent is set if it never responds to requests for changes.
	silent bool
}

// newFakeCluster starts nodes 1 to n. Node 1 leads in term 3.
func newFakeCluster(t *testing.T, n uint64) *fakeCluster {
	return newFakeClusterOn(t, n, testnode.Network{Listen: func() net.Listener { return testport.Listen(t) }})
}

func newFakeClusterOn(t *testing.T, n uint64, network testnode.Network) *fakeCluster {
	stop, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	c := &fakeCluster{t: t, stop: stop, network: network, nodes: map[uint64]*fakeNode{}, leader: 1, term: 3}
	for id := uint64(1); id <= n; id++ {
		c.start(id)
	}
	return c
}

func (c *fakeCluster) start(id uint64) *fakeNode {
	l := c.network.Listen()
	n := &fakeNode{c: c, id: id, address: l.Addr().String()}
	c.nodes[id] = n
	grpctest.Serve(c.t, l, func(s *grpc.Server) { kvpb.RegisterClusterServer(s, n) }, grpcio.ServerOptions()...)
	return n
}

// addresses are those of the given nodes.
func (c *fakeCluster) addresses(ids ...uint64) (out []string) {
	for _, id := range ids {
		out = append(out, c.nodes[id].address)
	}
	return out
}

func (c *fakeCluster) counted() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.asks
}

func (n *fakeNode) Status(context.Context, *kvpb.StatusRequest) (*kvpb.NodeStatus, error) {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	if n.status != nil {
		return n.status(), nil
	}
	if n.c.shards != nil {
		return &kvpb.NodeStatus{
			Node: n.id, Cluster: 7, ClusterName: "mine", Store: 100 + n.id, Sharded: true, TableVersion: n.c.shards.version, Groups: n.c.shards.led(n.id),
		}, nil
	}
	role := "follower"
	if n.c.leader == n.id {
		role = "leader"
	}
	return &kvpb.NodeStatus{
		Node: n.id, Cluster: 7, ClusterName: "mine", Store: 100 + n.id,
		Groups: []*kvpb.GroupStatus{{Group: 1, Role: role, Term: n.c.term, LeaderNode: n.c.leader}},
	}, nil
}

// where names the leader if it is another node.
func (n *fakeNode) where() (node uint64, address string, elsewhere bool) {
	leader := n.c.leader
	if n.hint != 0 {
		leader = n.hint
	}
	if leader == n.id {
		return 0, "", false
	}
	if l := n.c.nodes[leader]; l != nil {
		address = l.address
	}
	return leader, address, true
}

func (n *fakeNode) ChangeMembers(ctx context.Context, req *kvpb.ChangeMembersRequest) (*kvpb.ChangeMembersResponse, error) {
	if n.silent {
		select {
		case <-ctx.Done():
		case <-n.c.stop.Done():
		}
		return nil, ctx.Err()
	}
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	if node, address, elsewhere := n.where(); elsewhere {
		return &kvpb.ChangeMembersResponse{Code: kvpb.Code_NOT_LEADER, LeaderNode: node, LeaderAddress: address}, nil
	}
	n.c.asks++
	n.c.changes = append(n.c.changes, req)
	if n.c.reply == nil {
		return &kvpb.ChangeMembersResponse{Code: kvpb.Code_OK, Done: true}, nil
	}
	return n.c.reply(n.c.asks), nil
}

func (n *fakeNode) TransferLeader(_ context.Context, req *kvpb.TransferLeaderRequest) (*kvpb.TransferLeaderResponse, error) {
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	if node, address, elsewhere := n.where(); elsewhere {
		return &kvpb.TransferLeaderResponse{Code: kvpb.Code_NOT_LEADER, LeaderNode: node, LeaderAddress: address}, nil
	}
	n.c.asks++
	if n.c.transfer != nil {
		return n.c.transfer(req.ToNode), nil
	}
	n.c.leader = req.ToNode
	if n.c.leader == 0 {
		n.c.leader = n.id%uint64(len(n.c.nodes)) + 1
	}
	n.c.term++
	return &kvpb.TransferLeaderResponse{Code: kvpb.Code_OK, LeaderNode: n.c.leader}, nil
}

// run executes one command line, without `cluster` and the endpoints.
func (c *fakeCluster) run(ctx context.Context, endpoints []string, args ...string) (code int, out, talk string) {
	c.t.Helper()
	format := style.Text
	if args[0] == "json" {
		format, args = style.JSON, args[1:]
	}
	return testnode.Execute(connect.WithDialer(ctx, c.network.Dial), "", args, func(s *style.Streams) *cobra.Command {
		return (&commands{streams: s, format: &format, pause: time.Millisecond}).command(endpoints)
	})
}

// succeed runs a command line that must succeed, and returns both outputs.
func (c *fakeCluster) succeed(endpoints []string, args ...string) (out, talk string) {
	c.t.Helper()
	code, out, talk := c.run(testContext(c.t), endpoints, args...)
	require.Zero(c.t, code, talk)
	return out, talk
}

// fail runs a command line that must end with an exit code, and have says in its error output.
func (c *fakeCluster) fail(want int, says string, endpoints []string, args ...string) (out, talk string) {
	c.t.Helper()
	code, out, talk := c.run(testContext(c.t), endpoints, args...)
	require.Equal(c.t, want, code, talk)
	require.Contains(c.t, talk, says)
	return out, talk
}

// quick is an operator with short pauses, whose calls do not time out.
func quick(endpoints ...string) *operator {
	o := newOperator(endpoints)
	o.callTimeout = time.Hour
	o.pause = time.Millisecond
	return o
}

// impatient is like quick, but soon gives up a call and tries again.
func impatient(endpoints ...string) *operator {
	o := quick(endpoints...)
	o.callTimeout = 200 * time.Millisecond
	return o
}
