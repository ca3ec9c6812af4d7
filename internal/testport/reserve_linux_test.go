package testport

import (
	"net"
	"net/netip"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// A socket without SO_REUSEADDR conflicts with the same sockets as one for which the system chooses
// a port.
func TestAPortStaysReservedWhileItsServerIsDown(t *testing.T) {
	address := Address(t)
	port := netip.MustParseAddrPort(address)
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	require.NoError(t, err)
	defer syscall.Close(fd)
	for range 2 {
		err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: port.Addr().As4(), Port: int(port.Port())})
		require.ErrorIs(t, err, syscall.EADDRINUSE)
		l, err := net.Listen("tcp", address)
		require.NoError(t, err)
		require.NoError(t, l.Close())
	}
}

func TestAPortIsFreeWhileOtherTestsStartPrograms(t *testing.T) {
	go func() {
		for exec.CommandContext(t.Context(), "true").Run() == nil {
		}
	}()
	for range 300 {
		l, err := net.Listen("tcp", Address(t))
		require.NoError(t, err)
		require.NoError(t, l.Close())
	}
}
