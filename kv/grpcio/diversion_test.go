package grpcio

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/test/bufconn"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// divertedNode is a server on an in-memory network. Its Store.Get hangs while it is cut off.
type divertedNode struct {
	storepb.UnimplementedStoreServer
	*Diversion
	kv       *KV
	listener *bufconn.Listener
	calls    atomic.Int64
}

func (n *divertedNode) Get(ctx context.Context, _ *storepb.GetRequest) (*storepb.GetResponse, error) {
	n.calls.Add(1)
	from, err := n.kv.Origin(ctx, kvpb.RequestKind_READ)
	if err == nil {
		err = n.service.Execute(ctx, from, service.Call{}, func(ctx context.Context, _ *service.Execution) error {
			if n.service.CutOff() {
				<-ctx.Done()
			}
			return ctx.Err()
		})
	}
	if err != nil {
		return nil, StoreStatus(err)
	}
	return &storepb.GetResponse{}, nil
}

func (n *divertedNode) SetCutOff(cutOff bool) {
	n.service.SetCutOff(cutOff)
	n.Diversion.SetCutOff(cutOff)
}

func dialNowhere(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed }

// divertedNodes are servers by their addresses.
type divertedNodes map[string]*divertedNode

func startDiverted(t *testing.T, addresses ...string) divertedNodes {
	nodes := divertedNodes{}
	for _, address := range addresses {
		health := NewHealth()
		own := service.New(service.Config{Client: client.Config{Endpoints: []string{address}, Dialer: dialNowhere}})
		t.Cleanup(own.Close)
		n := &divertedNode{Diversion: NewDiversion(own, health), listener: bufconn.Listen(1 << 20)}
		n.kv = NewKV(KVConfig{Service: own, Diversion: n.Diversion})
		srv := NewServer(Services{KV: n.kv, Store: n, Cluster: &Cluster{}, Health: health, Diversion: n.Diversion})
		go func() { _ = srv.Serve(n.listener) }()
		t.Cleanup(srv.Stop)
		t.Cleanup(health.End)
		nodes[address] = n
	}
	return nodes
}

func (nodes divertedNodes) open(ctx context.Context, address string) (net.Conn, error) {
	return nodes[address].listener.DialContext(ctx)
}

// standard returns a channel with gRPC's default settings.
func (nodes divertedNodes) standard(t *testing.T, addresses []string, more ...grpc.DialOption) *grpc.ClientConn {
	r, state := manual.NewBuilderWithScheme("nodes"), resolver.State{}
	for _, address := range addresses {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: address})
	}
	r.InitialState(state)
	options := []grpc.DialOption{grpc.WithResolvers(r), grpc.WithContextDialer(nodes.open), grpc.WithTransportCredentials(insecure.NewCredentials())}
	conn, err := grpc.NewClient("nodes:///", append(options, more...)...)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func storeGet(conn *grpc.ClientConn) error {
	_, err := storepb.NewStoreClient(conn).Get(context.Background(), &storepb.GetRequest{})
	return err
}

// GRPC-15: a client whose first two addresses are cut off moves to the third without an error.
func TestPickFirstClientsMoveOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startDiverted(t, "a", "b", "c")
		conn := nodes.standard(t, []string{"a", "b", "c"})
		require.NoError(t, storeGet(conn))
		nodes["a"].SetCutOff(true)
		nodes["b"].SetCutOff(true)
		for range 5 {
			time.Sleep(time.Second)
			require.NoError(t, storeGet(conn))
		}
		require.EqualValues(t, 5, nodes["c"].calls.Load())
	})
}

// GRPC-15: a round-robin client reconnects to the node, but rarely uses it until it is back.
func TestRoundRobinClientsAvoidACutOffNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startDiverted(t, "a", "b", "c")
		conn := nodes.standard(t, []string{"a", "b", "c"}, grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"round_robin": {}}]}`))
		calls := func() int64 {
			time.Sleep(time.Second)
			for range 300 {
				time.Sleep(113 * time.Millisecond)
				_ = storeGet(conn) // only the node that gets the call matters
			}
			return nodes["a"].calls.Swap(0)
		}
		require.InDelta(t, 100, calls(), 2)
		nodes["a"].SetCutOff(true)
		require.Less(t, calls(), int64(30))
		nodes["a"].SetCutOff(false)
		require.InDelta(t, 100, calls(), 2)
	})
}

// GRPC-15: a client without another address learns why its calls fail, and native clients are not
// delayed.
func TestACutOffNodeCanBeReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startDiverted(t, "a")
		conn := nodes.standard(t, []string{"a"})
		health := func(conn *grpc.ClientConn, service string) string {
			resp, err := healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{Service: service})
			require.NoError(t, err)
			return resp.Status.String()
		}
		nodes["a"].SetCutOff(true)
		for range 3 {
			require.ErrorContains(t, storeGet(conn), service.ErrCutOff.Error())
			require.Equal(t, "NOT_SERVING", health(conn, ""))
		}

		began, connections := time.Now(), 0
		native, err := dial.Node("a", func(ctx context.Context, address string) (net.Conn, error) {
			connections++
			return nodes.open(ctx, address)
		})
		require.NoError(t, err)
		defer native.Close()
		require.Equal(t, "NOT_SERVING", health(native, storepb.Store_ServiceDesc.ServiceName))
		require.Zero(t, time.Since(began))
		time.Sleep(time.Minute)
		require.Equal(t, "SERVING", health(native, kvpb.Cluster_ServiceDesc.ServiceName))
		require.Equal(t, 1, connections)

		nodes["a"].SetCutOff(false)
		require.Equal(t, "SERVING", health(conn, ""))
		require.NoError(t, storeGet(conn))
	})
}

// GRPC-15: a library that may not try other addresses by itself has one connection refused.
func TestAClientThatReturnsIsRefusedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startDiverted(t, "a")
		call := func() error {
			return storeGet(nodes.standard(t, []string{"a"}, grpc.WithMaxHeaderListSize(8<<10), grpc.WithStaticStreamWindowSize(1<<20)))
		}
		nodes["a"].SetCutOff(true)
		for i := range int64(2) {
			require.ErrorContains(t, call(), service.ErrCutOff.Error())
			require.Error(t, call())
			require.Equal(t, i+1, nodes["a"].calls.Load())
		}
	})
}

// pausedConn is the connection of a program that does not read until resume is closed.
type pausedConn struct {
	net.Conn
	mu     sync.Mutex
	resume chan struct{}
}

func (c *pausedConn) Read(b []byte) (int, error) {
	size, err := c.Conn.Read(b)
	c.mu.Lock()
	resume := c.resume
	c.mu.Unlock()
	if resume != nil {
		<-resume
	}
	return size, err
}

// pause reports whether the server keeps the connection while its client is paused for d.
func (c *pausedConn) pause(d time.Duration) (kept bool) {
	c.mu.Lock()
	c.resume = make(chan struct{})
	c.mu.Unlock()
	defer close(c.resume)
	time.Sleep(d)
	_, err := c.Write(nil)
	return err == nil
}

// GRPC-16: a standard client may be busy for minutes, but a node that is silent is dropped soon.
func TestSilentConnections(t *testing.T) {
	for _, c := range []struct {
		native bool
		pause  time.Duration
		kept   bool
	}{{false, 10 * time.Minute, true}, {false, 16 * time.Minute, false}, {true, 7 * time.Second, true}, {true, 9 * time.Second, false}} {
		synctest.Test(t, func(t *testing.T) {
			nodes, paused := startDiverted(t, "a"), &pausedConn{}
			open := func(ctx context.Context, address string) (_ net.Conn, err error) {
				paused.Conn, err = nodes.open(ctx, address)
				return paused, err
			}
			conn := nodes.standard(t, []string{"a"}, grpc.WithContextDialer(open))
			if c.native {
				conn, _ = dial.Node("a", open)
				defer conn.Close()
			}
			require.NoError(t, storeGet(conn))
			require.Equal(t, c.kept, paused.pause(c.pause), "%+v", c)
		})
	}
}

// A client may ping much more often than Go's library does.
func TestFrequentPingsAreAllowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, err := startDiverted(t, "a").open(t.Context(), "a")
		require.NoError(t, err)
		defer conn.Close()
		_, err = conn.Write([]byte(http2.ClientPreface))
		require.NoError(t, err)
		framer := http2.NewFramer(conn, conn)
		require.NoError(t, framer.WriteSettings())
		for range 20 {
			time.Sleep(time.Second)
			require.NoError(t, framer.WritePing(false, [8]byte{}))
			for acknowledged := false; !acknowledged; {
				frame, err := framer.ReadFrame()
				require.NoError(t, err)
				_, acknowledged = frame.(*http2.PingFrame)
			}
		}
	})
}
