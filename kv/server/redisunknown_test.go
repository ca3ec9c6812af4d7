package server

import (
	"bufio"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/redis"
	"github.com/holdfastdb/holdfast/kv/service"
)

// silentNode opens sessions, but never responds to a write.
type silentNode struct {
	kvpb.UnimplementedKVServer
	writes atomic.Int64
}

func (n *silentNode) Stream(stream kvpb.KV_StreamServer) error {
	for {
		in, err := stream.Recv()
		if err != nil {
			return err
		}
		out := &kvpb.ResponseBatch{}
		for _, req := range in.Requests {
			if req.Kind == kvpb.RequestKind_WRITE {
				n.writes.Add(1)
			} else {
				out.Responses = append(out.Responses, &kvpb.Response{Id: req.Id, Code: kvpb.Code_OK, Node: 1, Session: 1, Table: &kvpb.RoutingTable{}})
			}
		}
		if err := stream.Send(out); err != nil {
			return err
		}
	}
}

// REDIS-2: pipelined writes that have reached a node as one batch are not reported as not applied.
func TestBatchedWritesWithoutAResponseAreUnknown(t *testing.T) {
	listen := func() net.Listener {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		return l
	}
	node, nodeListener, rpc := &silentNode{}, listen(), grpc.NewServer()
	kvpb.RegisterKVServer(rpc, node)
	go func() { _ = rpc.Serve(nodeListener) }()
	t.Cleanup(rpc.Stop)
	own := service.New(service.Config{Client: client.Config{Endpoints: []string{nodeListener.Addr().String()}}})
	t.Cleanup(own.Close)
	s, err := redis.Start(redis.Config{
		Listener: listen(), Service: own, Timeout: 200 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)

	conn, err := net.Dial("tcp", s.Addr())
	require.NoError(t, err)
	defer conn.Close()
	in := bufio.NewReader(conn)
	for range 100 { // on a busy machine the commands may time out before they are sent
		_, err := conn.Write([]byte(strings.Repeat("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n", 2)))
		require.NoError(t, err)
		var replies string
		for range 2 {
			line, err := in.ReadString('\n')
			require.NoError(t, err)
			replies += line
		}
		if strings.Contains(replies, "-UNKNOWN ") {
			return
		}
		require.Zero(t, node.writes.Load(), "the node has a write, but the replies are %q", replies)
	}
	t.Fatal("no write has reached the node")
}
