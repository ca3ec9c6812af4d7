package server

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/osio"
)

// SRV-8: a copy of a cluster's data directories stays separate from the original: both continue,
// each with its own writes. The copy has other addresses, and could find the original by those in
// its data.
func TestCopiedClusterStaysApart(t *testing.T) {
	t.Parallel()
	for _, lonely := range []bool{false, true} {
		t.Run(fmt.Sprint("first run without peers=", lonely), func(t *testing.T) { testCopiedClusterStaysApart(t, lonely, true) })
	}
	t.Run("peers that the original has not met", func(t *testing.T) { testCopiedClusterStaysApart(t, true, false) })
}

func testCopiedClusterStaysApart(t *testing.T, lonely, knowsPeers bool) {
	original, copied := startCluster(t, 3, nil), newCluster(t, 3)
	original.put(1, "k", "before")
	for id := range original.members {
		original.stop(id)
	}
	require.NoError(t, os.RemoveAll(copied.dir))
	require.NoError(t, os.CopyFS(copied.dir, os.DirFS(original.dir)))
	for id := range original.members {
		original.start(id, false)
	}
	if !knowsPeers {
		require.NoError(t, os.RemoveAll(filepath.Join(copied.config(1, false).Dir, datadir.PeerRunsFile)))
	}
	if lonely {
		copied.start(1, false)
		copied.stop(1)
	}
	for range 2 { // In its second run, a node of the copy no longer has a new address.
		copied.start(1, false) // The first time, the nodes of the original may not have met yet.
		original.put(1, "k", "original")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		_, err := copied.clients[1].Get(ctx, &kvpb.GetRequest{Key: []byte("k")})
		cancel()
		require.Error(t, err, "a node without a majority has forwarded the call to the original")
		copied.start(2, false)
		copied.start(3, false)
		copied.put(1, "k", "copy")
		for id := range original.members {
			require.Equal(t, "original", string(original.get(id, "k").Value))
			require.Equal(t, "copy", string(copied.get(id, "k").Value))
		}
		eventually(t, func() bool { // Node 1 must have met both peers of the copy.
			runs := copied.servers[1].peers.PeerRuns()
			return len(runs) == 2 && runs[0].Address == copied.members[runs[0].Node] && runs[1].Address == copied.members[runs[1].Node]
		})
		for id := range copied.members {
			copied.stop(id)
		}
	}
}

// SRV-8: a node with damaged RUNS and PEERRUNS starts and is accepted, like one of an older
// version.
func TestDamagedRunsAreHarmless(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2, nil)
	c.put(1, "k", "v")
	c.stop(1)
	for _, name := range []string{datadir.RunsFile, datadir.PeerRunsFile} {
		require.NoError(t, os.WriteFile(filepath.Join(c.config(1, false).Dir, name), []byte("rubbish"), 0o600))
	}
	c.start(1, false)
	c.put(1, "needs", "both")
}

// A name that is not valid UTF-8 is refused for a new node. A node with data from an earlier
// version continues and can be asked.
func TestTextsAreUTF8(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	for _, spoil := range []func(*Config){
		func(cfg *Config) { cfg.ClusterName = "caf\xe9" },
		func(cfg *Config) { cfg.Zone = "\xff" },
	} {
		cfg := c.config(1, true)
		spoil(&cfg)
		_, err := Start(cfg)
		require.ErrorContains(t, err, "not valid UTF-8")
		require.NoDirExists(t, cfg.Dir)
	}
	c.tune = func(cfg *Config) { cfg.ClusterName = "caf\xe9" }
	cfg := c.config(1, true)
	dir, err := datadir.Open(datadir.Options{FS: osio.RealFS(), Path: cfg.Dir, Create: true, Identity: datadir.Identity{
		Cluster: ClusterID(cfg.ClusterName), ClusterName: cfg.ClusterName, Node: 1, InitialMembers: []env.NodeID{1},
	}})
	require.NoError(t, err)
	require.NoError(t, dir.Close())
	c.start(1, false)
	require.Equal(t, "caf\uFFFD", c.status(1).ClusterName)
}

// A node whose --partitions or --replicas differ from those of its cluster logs that they have no
// effect.
func TestSettingsWithoutEffectAreNamed(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, func(cfg *Config) { cfg.Partitions, cfg.Replicas = 2, 1 })
	c.await("there is a table", func() bool { return c.status(1).TableVersion > 0 })
	c.stop(1)
	log := &output.Buffer{}
	c.tune = func(cfg *Config) {
		cfg.Partitions, cfg.Replicas, cfg.SettingsGiven = 4, 1, true
		cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
	}
	c.start(1, false)
	c.await("it is logged", func() bool { return strings.Contains(log.String(), "have no effect") })
}
