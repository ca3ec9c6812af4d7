package grpcio

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/peer"
)

// guarded is a node's services behind bounded connections.
type guarded struct {
	*kvService
	conns   *Conns
	log     *output.Buffer
	address string
}

func startGuarded(t *testing.T, limit int) *guarded {
	g := &guarded{log: &output.Buffer{}}
	g.conns = NewConns(limit, slog.New(slog.NewTextHandler(g.log, nil)))
	g.kvService = startService(t, &fakeNode{id: 1}, KVConfig{Conns: g.conns})
	peers, err := peer.New(peer.Config{Self: 1, Cluster: 99, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	t.Cleanup(peers.Close)
	peers.Start(g.loop, func(env.NodeID, []byte) {})
	l := testport.Listen(t)
	g.address = l.Addr().String()
	grpctest.Serve(t, g.conns.Listen(l), func(srv *grpc.Server) {
		kvpb.RegisterKVServer(srv, g.kv)
		kvpb.RegisterPeerServer(srv, NewPeerService(peers))
	}, ServerOptions()...)
	return g
}

func (g *guarded) put(t *testing.T) error {
	_, err := kvpb.NewKVClient(grpctest.Connect(t, g.address)).Put(t.Context(), &kvpb.PutRequest{Key: []byte("k")})
	return err
}

// connectPeer opens a stream as node 2, and requires that it is accepted.
func (g *guarded) connectPeer(t *testing.T) {
	stream, err := kvpb.NewPeerClient(grpctest.Connect(t, g.address)).Connect(t.Context())
	require.NoError(t, err)
	require.NoError(t, stream.Send(&kvpb.PeerFrame{Hello: &kvpb.Hello{Protocol: peer.Protocol, Cluster: 99, From: 2, To: 1}}))
	response, err := stream.Recv()
	require.NoError(t, err)
	require.Empty(t, response.Hello.Refused)
	require.NoError(t, stream.Send(&kvpb.PeerFrame{Payloads: [][]byte{[]byte("x")}}))
}

func rawConn(t *testing.T, address string) net.Conn {
	c, err := net.Dial("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// GRPC-9: silent connections are bounded, and keep out neither clients nor other nodes.
func TestSilentConnectionsKeepNobodyOut(t *testing.T) {
	g := startGuarded(t, 8)
	first := rawConn(t, g.address)
	for range 40 {
		rawConn(t, g.address)
	}
	_, err := first.Read(make([]byte, 64<<10))
	for err == nil { // the server's settings
		_, err = first.Read(make([]byte, 64<<10))
	}
	require.ErrorIs(t, err, io.EOF, "the oldest is closed")
	require.NoError(t, g.put(t))
	g.connectPeer(t)
	clients, others := g.conns.Count()
	require.Equal(t, 1, clients)
	require.LessOrEqual(t, others, 7)
	require.Equal(t, 1, strings.Count(g.log.String(), "too many client connections"), "one warning for many")
}

// GRPC-9: clients above the limit are rejected, as not applied, until one has been idle for long.
// Other nodes are always accepted.
func TestClientConnectionsAreBounded(t *testing.T) {
	g := startGuarded(t, 8)
	for range 6 {
		require.NoError(t, g.put(t))
	}
	err := g.put(t)
	require.ErrorContains(t, err, "not applied: this node has too many client connections")
	g.connectPeer(t)
	g.conns.mu.Lock()
	g.conns.noneIdleUntil = 0
	for c := range g.conns.clients {
		c.used.Add(-int64(2 * idleAfter))
		break
	}
	g.conns.mu.Unlock()
	require.NoError(t, g.put(t))
	clients, _ := g.conns.Count()
	require.Equal(t, 6, clients)
	require.Error(t, g.put(t))
}

// A graceful stop waits neither for connections without an HTTP/2 preface, nor for health watches,
// nor for tools that use reflection.
func TestNothingIdleDelaysAStop(t *testing.T) {
	conns, health := NewConns(8, slog.New(slog.DiscardHandler)), NewHealth()
	s := startService(t, &fakeNode{id: 1}, KVConfig{Conns: conns})
	peers, err := peer.New(peer.Config{Self: 1})
	require.NoError(t, err)
	t.Cleanup(peers.Close)
	srv := NewServer(Services{KV: s.kv, Cluster: NewCluster(s.loop, s.node), Peers: peers, Health: health})
	l := testport.Listen(t)
	served := make(chan error, 1)
	go func() { served <- srv.Serve(conns.Listen(l)) }()
	conn := grpctest.Connect(t, l.Addr().String())
	watch, err := healthpb.NewHealthClient(conn).Watch(t.Context(), &healthpb.HealthCheckRequest{})
	require.NoError(t, err)
	status, err := watch.Recv()
	require.NoError(t, err)
	require.Equal(t, healthpb.HealthCheckResponse_SERVING, status.Status)
	reflection, err := reflectionpb.NewServerReflectionClient(conn).ServerReflectionInfo(t.Context())
	require.NoError(t, err)
	require.NoError(t, reflection.Send(&reflectionpb.ServerReflectionRequest{MessageRequest: &reflectionpb.ServerReflectionRequest_ListServices{}}))
	_, err = reflection.Recv()
	require.NoError(t, err)
	silent := rawConn(t, l.Addr().String())
	eventually(t, func() bool { _, others := conns.Count(); return others == 2 })

	health.Shutdown()
	health.End()
	conns.EndSilent()
	_, err = io.Copy(io.Discard, silent)
	require.NoError(t, err, "it is closed")
	srv.GracefulStop()
	require.NoError(t, <-served)
	status, err = watch.Recv()
	require.NoError(t, err)
	require.Equal(t, healthpb.HealthCheckResponse_NOT_SERVING, status.Status)
	_, err = watch.Recv()
	require.ErrorContains(t, err, "the node is stopping")
}

// GRPC-9: clients with tokens keep their idle connections while there is room, and these keep
// nobody out.
func TestIdleConnectionsWithoutCertificatesUseFreeSlots(t *testing.T) {
	const limit, forClients = 4000, 3000
	conns := NewConns(limit, slog.New(slog.DiscardHandler))
	connect := func() *conn {
		raw, _ := net.Pipe()
		n := conns.add(raw)
		n.handshakeDone(connUnauthenticated)
		return n
	}
	for range limit {
		connect()
	}
	_, idle := conns.Count()
	require.Equal(t, forClients, idle)
	for range forClients {
		n := connect()
		require.True(t, n.use() && !n.Disconnected())
	}
	clients, idle := conns.Count()
	require.LessOrEqual(t, idle, minUnauthenticated)
	require.EqualValues(t, clients+idle, conns.slots.Bytes())
}
