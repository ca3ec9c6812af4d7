package relay

import (
	"context"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// PROXY-6
func TestAConnectionToAnUnreachableNodeFails(t *testing.T) {
	n, link := New(nil), Link{From: 1, To: 2}
	defer n.Close()
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	require.NoError(t, err)
	// A port that the kernel has chosen is given up with the listening state, unlike a named one.
	address := l.Addr().String()
	require.NoError(t, l.Close())
	var config net.ListenConfig
	config.SetMultipathTCP(false)
	if l, err = config.Listen(t.Context(), "tcp4", address); err != nil {
		t.Skipf("another program was quicker: %v", err)
	}
	n.ForwardLink(link, l, func(context.Context) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go func() {
			_, _ = theirs.Write([]byte("hello"))
			_ = theirs.Close()
		}()
		return ours, nil
	})
	works := func() {
		c, err := net.Dial("tcp4", address)
		require.NoError(t, err)
		defer c.Close()
		greeting, err := io.ReadAll(c)
		require.NoError(t, err)
		require.Equal(t, "hello", string(greeting))
	}
	refuses := func() {
		_, err := net.Dial("tcp4", address)
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
		_, err = net.Listen("tcp4", address)
		require.ErrorIs(t, err, syscall.EADDRINUSE, "the port stays reserved")
	}
	ignores := func() {
		_, err := net.DialTimeout("tcp4", address, 50*time.Millisecond)
		require.ErrorContains(t, err, "timeout")
	}
	for range 2 {
		works()
		n.SetDown(2, true)
		refuses()
		n.Set(map[Link]Rule{link: {Hold: HoldBoth}})
		ignores()
		n.SetDown(2, false)
		ignores()
		n.Set(map[Link]Rule{link: {Cut: true}})
		refuses()
		n.Set(nil)
	}
	works()
}
