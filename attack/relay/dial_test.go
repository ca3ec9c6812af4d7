package relay

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// PROXY-5
func TestConnectionWaitsForTheEndOfAStall(t *testing.T) {
	n := New(outside)
	defer n.Close()
	var dials atomic.Int32
	refused := errors.New("refused")
	dial := func(context.Context) (net.Conn, error) {
		dials.Add(1)
		return nil, refused
	}
	front, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	// The wrapper hides the socket, so the proxy has to accept the connection before it holds it.
	n.ForwardLink(toNode, struct{ net.Listener }{front}, dial)
	n.Set(map[Link]Rule{toNode: {Hold: HoldForth}})

	c, err := net.Dial("tcp", front.Addr().String())
	require.NoError(t, err)
	defer c.Close()
	result := make(chan error)
	go func() {
		_, err := n.Dial(t.Context(), toNode, dial)
		result <- err
	}()
	await(func() bool { return n.Effects(toNode).Held == 2 })
	require.Zero(t, dials.Load())

	n.Set(nil)
	require.ErrorIs(t, <-result, refused)
	await(func() bool { return dials.Load() == 2 })
}
