package grpctest

import (
	"net"
	"sync"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/osio"
)

// Serve serves the services that register adds, until the test ends or stop is called.
func Serve(t testport.T, l net.Listener, register func(*grpc.Server), options ...grpc.ServerOption) (stop func()) {
	server := grpc.NewServer(options...)
	register(server)
	return run(t, func() { _ = server.Serve(l) }, server.Stop)
}

// Start is Serve on a reserved port. It returns the address.
func Start(t testport.T, register func(*grpc.Server), options ...grpc.ServerOption) string {
	l := testport.Listen(t)
	Serve(t, l, register, options...)
	return l.Addr().String()
}

// Connect returns a connection that is closed when the test ends.
func Connect(t testport.T, address string) *grpc.ClientConn {
	t.Helper()
	conn, err := dial.Node(address, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// StartLoop runs an event loop without a node, until the test ends or stop is called.
func StartLoop(t testport.T, transport env.Transport) (loop *osio.Loop, stop func()) {
	loop = osio.NewLoop(transport)
	return loop, run(t, func() { loop.Run(idle{}) }, loop.Close)
}

// idle is a program that ignores all events.
type idle struct{}

func (idle) Receive(env.NodeID, []byte) {}
func (idle) Tick()                      {}
func (idle) Turn()                      {}

// run calls work in a goroutine. The returned function calls end, and waits for work to return.
func run(t testport.T, work, end func()) (stop func()) {
	var working sync.WaitGroup
	working.Go(work)
	stop = func() {
		end()
		working.Wait()
	}
	t.Cleanup(stop)
	return stop
}
