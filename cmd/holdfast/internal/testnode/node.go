package testnode

import (
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
)

// Node is an unsharded cluster of one node.
type Node struct {
	// ProxyStatus makes Proxy also forward the calls Status and Access.
	ProxyStatus bool

	Address string
	// Client is connected directly to the node, so proxies do not affect it.
	Client *client.Client

	t testing.TB
}

// Start starts a node with its data in a temporary directory.
func Start(t testing.TB) *Node {
	address := servertest.Start(t, 1, nil).Members[1]
	return &Node{Address: address, Client: servertest.Dial(t, address), t: t}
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
