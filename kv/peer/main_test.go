package peer

import (
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/osio"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// idle is a program that only the transport uses.
type idle struct{}

func (idle) Receive(env.NodeID, []byte) {}
func (idle) Tick()                      {}
func (idle) Turn()                      {}

// startLoop runs a loop until the end of the test or until stop is called.
func startLoop(t *testing.T, transport env.Transport) (loop *osio.Loop, stop func()) {
	loop = osio.NewLoop(transport)
	var wg sync.WaitGroup
	wg.Go(func() { loop.Run(idle{}) })
	stop = func() { loop.Close(); wg.Wait() }
	t.Cleanup(stop)
	return loop, stop
}

// listen opens a loopback listener; address "" takes any free port.
func listen(t *testing.T, address string) net.Listener {
	t.Helper()
	if address == "" {
		address = "127.0.0.1:0"
	}
	var l net.Listener
	// Another process may briefly use a port after its reservation, as the local end of a
	// connection.
	eventually(t, func() (free bool) {
		var err error
		l, err = net.Listen("tcp", address)
		return err == nil
	})
	return l
}

// serve runs a gRPC server until the end of the test or until stop is called.
func serve(t *testing.T, l net.Listener, register func(*grpc.Server), more ...grpc.ServerOption) (stop func()) {
	srv := grpc.NewServer(append(grpcio.ServerOptions(), more...)...)
	register(srv)
	var wg sync.WaitGroup
	wg.Go(func() { _ = srv.Serve(l) })
	stop = func() { srv.Stop(); wg.Wait() }
	t.Cleanup(stop)
	return stop
}

// connect connects a client until the end of the test.
func connect(t *testing.T, address string) *grpc.ClientConn {
	t.Helper()
	conn, err := dial.Node(address, nil)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// eventually waits for a condition that must become true.
func eventually(t *testing.T, cond func() bool) {
	t.Helper()
	require.Eventually(t, cond, 10*time.Minute, time.Millisecond) // a bound for what hangs: a busy machine needs its time
}
