package serve

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/kv/env"
)

// A node that moved to another port of its host announces the new one, unless something listens at
// the old one, it never ran, or --peers has another host.
func TestANodeThatMovedToAnotherPort(t *testing.T) {
	testos.RequireServers(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	known := l.Addr().String()
	o := options{listen: "127.0.0.1:1", data: t.TempDir()}
	require.NoError(t, os.MkdirAll(filepath.Join(o.data, "wal"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(o.data, "IDENTITY"), []byte("{}"), 0o600))
	require.True(t, hasData(o.data))
	require.False(t, o.movedPort(context.Background(), known), "a proxy")
	require.NoError(t, l.Close())
	require.True(t, o.movedPort(context.Background(), known))
	o.listen = "0.0.0.0:1"
	require.False(t, o.movedPort(context.Background(), known))
	o.listen = known
	require.False(t, o.movedPort(context.Background(), known))
	o.listen = ""
	require.False(t, o.movedPort(context.Background(), known))
	o.listen, o.data = "127.0.0.1:1", t.TempDir()
	require.False(t, o.movedPort(context.Background(), known), "it never ran")
}

// The address in --advertise is the one that others use, whatever --listen and --peers say. Without
// it they decide, as before.
func TestOthersUseTheAdvertisedAddress(t *testing.T) {
	for _, test := range []struct{ advertise, listen, peers, uses, listens string }{
		{"n1:7", "0.0.0.0:7", "1=a:1", "n1:7", "0.0.0.0:7"},
		{"n1:7", "", "1=a:1", "n1:7", "a:1"},
		{"n1:7", "", "", "n1:7", ""},
		{"", "0.0.0.0:7", "1=a:1", "a:1", "0.0.0.0:7"},
		{"", "b:7", "", "b:7", "b:7"},
	} {
		o := oneNode(t)
		o.advertise, o.listen, o.peers = test.advertise, test.listen, strings.Fields(test.peers)
		cfg := configOf(t, &o)
		require.Equal(t, map[env.NodeID]string{1: test.uses}, cfg.Members)
		require.Equal(t, test.listens, cfg.ListenAddress)
		require.False(t, cfg.Join)
	}
	for _, unusable := range []string{"n1", ":7001", "0.0.0.0:7001", "[::]:7001", "n1:0"} {
		o := oneNode(t)
		o.advertise = unusable
		requireUsageError(t, o, "--advertise: ")
	}
}
