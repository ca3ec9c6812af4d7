package relay

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// Both lookups of a connection name the same socket as /proc/PID/fd, and none once it is closed.
func TestBothLookupsFindTheSocket(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	c, err := net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	require.NoError(t, err)
	defer c.Close()
	raw, err := c.SyscallConn()
	require.NoError(t, err)
	var want string
	require.NoError(t, raw.Control(func(fd uintptr) { want, err = os.Readlink(fmt.Sprint("/proc/self/fd/", fd)) }))
	require.NoError(t, err)
	local, remote := c.LocalAddr().(*net.TCPAddr).AddrPort(), c.RemoteAddr().(*net.TCPAddr).AddrPort()

	// A scan can miss a socket while others are opened and closed.
	var got string
	await(func() bool { got = scanForSocket(local, remote); return got != "" })
	require.Equal(t, want, got)
	got, err = querySocket(local, remote)
	if err != nil {
		t.Skip("this kernel has no sock_diag for TCP: ", err)
	}
	require.Equal(t, want, got)
	require.NoError(t, c.Close())
	require.Empty(t, socketOf(local, remote))
}

func TestAConnectionOverIPv6HasNoKnownSocket(t *testing.T) {
	require.Empty(t, socketOf(netip.MustParseAddrPort("[::1]:1"), netip.MustParseAddrPort("[::1]:2")))
}
