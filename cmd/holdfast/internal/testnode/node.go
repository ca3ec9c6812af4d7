package testnode

import (
	"log/slog"
	"net"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/server"
)

// Timeout is a request timeout that even a very busy machine does not reach.
const Timeout = 5 * time.Minute

// Node is an unsharded cluster of one node.
type Node struct {
	Address string
	// Client is connected directly to the node, so proxies do not affect it.
	Client *client.Client

	t testing.TB
}

// Start starts a node with its data in a temporary directory.
func Start(t testing.TB) *Node {
	l := listen(t)
	s, err := server.Start(server.Config{
		Node: 1, ClusterName: "test", Version: "test", Members: map[env.NodeID]string{1: l.Addr().String()}, New: true,
		Dir: t.TempDir(), Logger: slog.New(slog.DiscardHandler), Listen: func(_, _ string) (net.Listener, error) { return l, nil },
	})
	require.NoError(t, err)
	t.Cleanup(s.Kill)
	return &Node{Address: l.Addr().String(), Client: Dial(t, l.Addr().String()), t: t}
}

// Dial returns a client that is closed when the test ends.
func Dial(t testing.TB, address string) *client.Client {
	c, err := client.Dial(t.Context(), client.Config{Endpoints: []string{address}, RequestTimeout: Timeout})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func listen(t testing.TB) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	return l
}

// Put stores alternating keys and values, in order.
func (n *Node) Put(pairs ...string) {
	n.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		_, err := n.Client.Put(n.t.Context(), []byte(pairs[i]), []byte(pairs[i+1]))
		require.NoError(n.t, err)
	}
}

// Get reads a key.
func (n *Node) Get(key string) client.Result {
	n.t.Helper()
	res, err := n.Client.Get(n.t.Context(), []byte(key))
	require.NoError(n.t, err)
	return res
}

// Reset deletes all keys and then calls Put. It is cheaper than starting another node.
func (n *Node) Reset(pairs ...string) {
	n.t.Helper()
	for p, err := range n.Client.Scan(n.t.Context(), nil) {
		require.NoError(n.t, err)
		_, err = n.Client.Delete(n.t.Context(), p.Key)
		require.NoError(n.t, err)
	}
	n.Put(pairs...)
}

var placeholder = regexp.MustCompile(`<[^<>]+>`)

// Versions replaces each <key> in text with the current version of that key. Versions are log
// indexes, so a test cannot know them in advance.
func (n *Node) Versions(text string) string {
	n.t.Helper()
	return placeholder.ReplaceAllStringFunc(text, func(match string) string {
		res := n.Get(match[1 : len(match)-1])
		require.True(n.t, res.Found, "%s does not exist", match)
		return strconv.FormatUint(res.Version, 10)
	})
}
