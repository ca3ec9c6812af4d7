package testnode

import (
	"net"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
)

// InVirtualTime runs a test in which a timeout expires only when nothing else is left to do.
// Commands then use a network in memory, on which they reach only the listeners that listen
// returns. The test must not be parallel.
func InVirtualTime(t *testing.T, test func(t *testing.T, listen func() net.Listener)) {
	synctest.Test(t, func(t *testing.T) {
		process := memnet.New(memnet.Options{}).Start(netip.MustParseAddr("127.0.0.1"))
		connect.Dialer = process.Dial
		t.Cleanup(func() {
			process.Kill()
			connect.Dialer = nil
		})
		test(t, func() net.Listener {
			l, err := process.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			return l
		})
	})
}

// Silent serves a node that accepts connections but answers no request, and returns its address.
func Silent(t testing.TB, l net.Listener) string {
	grpctest.Serve(t, l, func(s *grpc.Server) { kvpb.RegisterKVServer(s, &proxy{intercept: Unreachable}) })
	return l.Addr().String()
}
