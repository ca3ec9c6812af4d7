package grpcio

import (
	"context"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/peer"
)

// startLimited runs all services with their real limits over an in-memory network, so that it also
// works in a synctest bubble. connect opens a new connection.
func startLimited(t *testing.T, node *fakeNode, cfg KVConfig) (s *kvService, connect func() *grpc.ClientConn) {
	s = &kvService{node: node}
	s.loop, s.stopLoop = grpctest.StartLoop(t, nil)
	cfg.Loop, cfg.Backend = s.loop, node
	s.kv = NewKV(cfg)
	t.Cleanup(s.kv.Close)
	peers, err := peer.New(peer.Config{Self: 1})
	require.NoError(t, err)
	t.Cleanup(peers.Close)
	health, l := NewHealth(), bufconn.Listen(1<<20)
	t.Cleanup(health.End)
	srv := NewServer(Services{KV: s.kv, Cluster: NewCluster(s.loop, node), Peers: peers, Health: health})
	go func() { _ = srv.Serve(l) }()
	t.Cleanup(srv.Stop)
	return s, func() *grpc.ClientConn {
		conn, err := dial.Node("node", func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) })
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
}

// GRPC-14, GRPC-4: each kind of call reports a rejected message in its own way, and a Stream does
// not claim that its earlier requests were not applied.
func TestOversizedMessagesAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, connect := startLimited(t, &fakeNode{}, KVConfig{})
		conn := connect()
		client := kvpb.NewKVClient(conn)
		_, err := healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{Service: strings.Repeat("x", 5<<10)})
		require.ErrorContains(t, err, "the request is too large")
		_, err = client.Put(t.Context(), &kvpb.PutRequest{Value: make([]byte, 9<<20)})
		require.Equal(t, kvpb.Code_INVALID, responseOf(err).GetCode())
		resp, err := client.Do(t.Context(), &kvpb.Request{Ops: slices.Repeat([]*kvpb.Op{{}}, 1<<17)})
		require.NoError(t, err)
		require.Equal(t, kvpb.Code_INVALID, resp.Code)
		stream, err := client.Stream(t.Context())
		require.NoError(t, err)
		require.NoError(t, stream.Send(&kvpb.RequestBatch{Requests: slices.Repeat([]*kvpb.Request{{}}, 1<<18)}))
		_, err = stream.Recv()
		require.Equal(t, codes.ResourceExhausted, status.Code(err))
		require.Nil(t, responseOf(err))
		require.Zero(t, s.requests(t))
	})
}

// GRPC-14: the largest messages that released clients send are accepted.
func TestLargestValidMessagesAreAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, connect := startLimited(t, answering(&kvpb.Response{Code: kvpb.Code_OK}), KVConfig{})
		client := kvpb.NewKVClient(connect())
		write := &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: slices.Repeat([]*kvpb.Op{{Value: make([]byte, 1<<20)}}, 63)}
		resp, err := client.Do(t.Context(), write)
		require.NoError(t, err)
		require.Equal(t, kvpb.Code_OK, resp.Code, resp.Message)
		watch := &kvpb.Request{Kind: kvpb.RequestKind_WATCH, WatchKeys: slices.Repeat([][]byte{{'k'}}, 1024)}
		stream, err := client.Stream(t.Context())
		require.NoError(t, err)
		require.NoError(t, stream.Send(&kvpb.RequestBatch{Requests: slices.Repeat([]*kvpb.Request{watch}, 1024)}))
		_, err = stream.Recv()
		require.NoError(t, err)
	})
}

// GRPC-10: a client that reads nothing cannot pile up responses, not even to watches that fail at
// once or to requests for a large routing table.
func TestUnreadResponsesAreBounded(t *testing.T) {
	const bound, batches, each = 1 << 20, 100, 1000
	table := &kvpb.RoutingTable{Places: slices.Repeat([]*kvpb.RoutingPartition{{Partition: 1, Replicas: []uint64{1, 2, 3}}}, 100)}
	for kind, resp := range map[kvpb.RequestKind]*kvpb.Response{
		kvpb.RequestKind_WATCH: {Code: kvpb.Code_INVALID, Message: strings.Repeat("x", 200)},
		kvpb.RequestKind_TABLE: {Code: kvpb.Code_OK, Table: table},
	} {
		synctest.Test(t, func(t *testing.T) {
			node := &fakeNode{answer: func(_ *kvpb.Request, reply func(*kvpb.Response)) { reply(resp) }}
			s, connect := startLimited(t, node, KVConfig{MaxBuffered: bound})
			stream, err := kvpb.NewKVClient(connect()).Stream(t.Context())
			require.NoError(t, err)
			for range batches {
				require.NoError(t, stream.Send(&kvpb.RequestBatch{Requests: slices.Repeat([]*kvpb.Request{{Kind: kind}}, each)}))
			}
			synctest.Wait()
			require.Less(t, s.requests(t), batches*each/2, kind)
			require.Less(t, s.kv.held.Bytes(), int64(8*bound), kind)
		})
	}
}

// GRPC-6, GRPC-14: when waiting requests fill the node's receive buffers, they are answered
// OVERLOADED. No stream is ended, and every request gets a response.
func TestFullBuffersRejectRequestsInsteadOfEndingStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const streams, each = 40, 6
		slow := &fakeNode{}
		s, connect := startLimited(t, slow, KVConfig{MaxOutstanding: 1})
		slow.answer = func(req *kvpb.Request, reply func(*kvpb.Response)) {
			time.AfterFunc(3*time.Second, func() { s.loop.Post(func() { reply(&kvpb.Response{Id: req.Id, Code: kvpb.Code_OK}) }) })
		}
		batch, outcomes := writes(1, 1, make([]byte, 1<<20)), make(chan string)
		for range streams {
			stream, err := kvpb.NewKVClient(connect()).Stream(t.Context())
			require.NoError(t, err)
			go func() {
				for range each {
					_ = stream.Send(batch)
				}
			}()
			go func() {
				for range each {
					responses, err := stream.Recv()
					for err == nil && len(responses.Responses) > 0 {
						outcomes <- responses.Responses[0].Code.String()
						responses.Responses = responses.Responses[1:]
					}
					if err != nil && t.Context().Err() == nil {
						outcomes <- err.Error()
					}
				}
			}()
		}
		seen := map[string]bool{}
		for range streams * each {
			seen[<-outcomes] = true
		}
		require.Equal(t, map[string]bool{"OK": true, "OVERLOADED": true}, seen)
	})
}
