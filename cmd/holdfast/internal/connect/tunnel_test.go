package connect

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
)

// tableServer is a node of two, of which node 2 leads.
type tableServer struct {
	kvpb.UnimplementedKVServer
	node uint64
}

func (s tableServer) Do(context.Context, *kvpb.Request) (*kvpb.Response, error) {
	return &kvpb.Response{Code: kvpb.Code_OK, Node: s.node, Table: &kvpb.RoutingTable{
		Partitions: 1, Places: []*kvpb.RoutingPartition{{Partition: 1, Leader: 2}},
		Nodes: []*kvpb.RoutingNode{{Node: 1, Address: "127.0.0.1:7001"}, {Node: 2, Address: "127.0.0.1:7002"}},
	}}, nil
}

func TestALongCommandFailsAtOnceBehindAForwardedPort(t *testing.T) {
	const own1, tunnel1, tunnel2 = "127.0.0.1:7001", "127.0.0.1:8001", "127.0.0.1:8002"
	for name, x := range map[string]struct {
		endpoints, open []string
		fails           bool
	}{
		"to a follower":              {[]string{tunnel1}, []string{tunnel1}, true},
		"to the leader":              {[]string{tunnel2}, []string{tunnel2}, false},
		"to all nodes":               {[]string{tunnel1, tunnel2}, []string{tunnel1, tunnel2}, false},
		"the leader is down":         {[]string{own1}, []string{own1}, false},
		"an alias, and it is down":   {[]string{tunnel1}, []string{tunnel1, own1}, false},
		"the cluster is not started": {[]string{tunnel1}, nil, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			process := memnet.New(memnet.Options{}).Start(netip.MustParseAddr("127.0.0.1"))
			t.Cleanup(process.Kill)
			for _, address := range x.open {
				l, err := process.Listen("tcp", address)
				require.NoError(t, err)
				node := tableServer{node: uint64(address[len(address)-1] - '0')}
				grpctest.Serve(t, l, func(s *grpc.Server) { kvpb.RegisterKVServer(s, node) })
			}
			ctx := WithDialer(t.Context(), func(ctx context.Context, address string) (net.Conn, error) {
				if len(x.open) > 0 && !slices.Contains(x.open, address) {
					<-ctx.Done() // Packets to a private network vanish.
					return nil, ctx.Err()
				}
				return process.Dial(ctx, address)
			})
			began := time.Now()
			err := (&Options{Endpoints: x.endpoints, Timeout: StallTimeout}).checkTunnel(ctx)
			require.Less(t, time.Since(began), 3*time.Second, name)
			if x.fails {
				require.Equal(t, exit.NotApplied, exit.Code(err), name)
				require.ErrorContains(t, err, "127.0.0.1:7002")
			} else {
				require.NoError(t, err, name)
			}
		})
	}
}
