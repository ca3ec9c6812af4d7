package server

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/peer"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// SRV-6: members reported by the node are connected to and saved, at the latest when the server
// ends. A member without an address keeps its old one.
func TestAddressBookFollowsTheMembers(t *testing.T) {
	fs := storage.Files(vfs.NewMem())
	dir, err := datadir.Open(datadir.Options{
		FS: fs, Path: "/data", Create: true, Identity: datadir.Identity{Cluster: 1, ClusterName: "c", Node: 1, InitialMembers: []env.NodeID{1}},
	})
	require.NoError(t, err)
	defer dir.Close()
	peers, err := peer.New(peer.Config{Self: 1, Cluster: 1})
	require.NoError(t, err)
	defer peers.Close()
	book := newAddressBook(fs, dir, peers, slog.New(slog.DiscardHandler))
	ended := make(chan struct{})
	go func() { book.run(); close(ended) }()

	one, two, three := testport.Address(t), testport.Address(t), testport.Address(t)
	book.changed(map[env.NodeID]string{1: one, 2: two})
	eventually(t, func() bool {
		written, err := datadir.ReadPeers(fs, "/data")
		require.NoError(t, err)
		return written[2] == two
	})
	book.changed(map[env.NodeID]string{1: one, 2: "", 3: three, 4: ""})
	require.Equal(t, map[env.NodeID]string{2: two, 3: three}, peers.Addresses())
	book.end()
	<-ended
	written, err := datadir.ReadPeers(fs, "/data")
	require.NoError(t, err)
	require.Equal(t, map[env.NodeID]string{1: one, 2: two, 3: three}, written)
}

// SRV-6: a node whose list is out of date finds its cluster through its saved addresses, and one
// whose saved addresses are out of date through its list.
func TestNodeFindsItsClusterThroughEither(t *testing.T) {
	t.Parallel()
	dead := testport.Address(t)
	for name, test := range map[string]struct{ listed, written bool }{"written": {false, true}, "listed": {true, false}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, 2, nil)
			c.put(1, "k", "v")
			c.stop(1)
			pick := func(right bool) string {
				if right {
					return c.members[2]
				}
				return dead
			}
			cfg := c.config(1, false)
			require.NoError(t, datadir.WritePeers(osio.RealFS(), cfg.Dir, map[env.NodeID]string{2: pick(test.written)}))
			cfg.Members = map[env.NodeID]string{1: c.members[1], 2: pick(test.listed)}
			s := c.startWith(cfg)
			eventually(t, func() bool { return s.peers.Stats(2, env.ChannelControl).Connected })
			c.put(2, "both", "are needed")
		})
	}
}

// SRV-6: an unreadable PEERS is logged, and the node starts with its list.
func TestDamagedAddressBookIsHarmless(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	c.stop(1)
	cfg := c.config(1, false)
	require.NoError(t, os.WriteFile(filepath.Join(cfg.Dir, "PEERS"), []byte("rubbish"), 0o600))
	log := &output.Buffer{}
	cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
	c.startWith(cfg)
	c.put(1, "k", "v")
	require.True(t, strings.Contains(log.String(), "cannot read the saved addresses"))
}
