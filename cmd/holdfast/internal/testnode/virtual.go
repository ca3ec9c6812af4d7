package testnode

import (
	"net"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
)

// Network is where the servers of a test listen.
type Network struct {
	Listen func() net.Listener
	// Dial is the argument of connect.WithDialer.
	Dial dial.Func
}

// InVirtualTime runs a test in which a timeout expires only when nothing else is left to do. Its
// servers and commands must use the network in memory that it gets.
func InVirtualTime(t *testing.T, test func(*testing.T, Network)) {
	synctest.Test(t, func(t *testing.T) {
		process := memnet.New(memnet.Options{}).Start(netip.MustParseAddr("127.0.0.1"))
		t.Cleanup(process.Kill)
		listen := func() net.Listener {
			l, err := process.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			return l
		}
		test(t, Network{Listen: listen, Dial: process.Dial})
	})
}

// Silent serves a node that accepts connections but answers no request, and returns its address.
func Silent(t testing.TB, l net.Listener) string {
	grpctest.Serve(t, l, func(s *grpc.Server) { kvpb.RegisterKVServer(s, &proxy{intercept: Unreachable}) })
	return l.Addr().String()
}
