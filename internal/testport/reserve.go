package testport

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// Reserve listens on a port that stays reserved until the test ends. The system does not hand out a
// port that has an accepted connection, but lets a node listen on it again. Otherwise a node of
// another test could get the port while its owner is down.
func Reserve(t testing.TB) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	dialed, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { _ = dialed.Close() })
	for {
		accepted, err := l.Accept()
		require.NoError(t, err)
		t.Cleanup(func() { _ = accepted.Close() })
		if accepted.RemoteAddr().String() == dialed.LocalAddr().String() {
			return l
		}
	}
}
