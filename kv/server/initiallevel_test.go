package server

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/node"
)

// startProgram starts a node with a program that supports feature levels up to the given one.
func (c *cluster) startProgram(id env.NodeID, level uint64, fresh bool) {
	cfg := c.config(id, fresh)
	cfg.Tuning.MaxLevel = level
	c.startWith(cfg)
}

// Goal: a client of an unsharded cluster cannot use another cluster at the same addresses.
// Method: the client makes its first call before the cluster has a leader. One initial member never
// starts, in either cluster. The client calls again while the second cluster waits for that member.
func TestEarlyClientIsBoundToAClusterWithoutAMember(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.start(1, true)
		c.start(2, true)
		cl := c.client(client.Config{Endpoints: []string{c.members[1], c.members[2]}, RequestTimeout: time.Minute})
		must(cl.Put(t.Context(), []byte("k"), []byte("v")))
		require.EqualValues(t, feature.MaxLevel, c.status(c.leader()).Level)

		c.stop(1)
		c.stop(2)
		c.dir = t.TempDir()
		c.tune = func(cfg *Config) { cfg.ElectionTimeout = 2 * time.Second }
		c.start(1, true)
		c.start(2, true)
		require.Zero(t, c.status(c.leader()).ClusterId)
		_, err := cl.Get(t.Context(), []byte("k"))
		require.ErrorIs(t, err, client.ErrWrongCluster)
	})
}

// Goal: a new cluster of different programs begins at the highest level that all of them support,
// and a client that knows only a follower can make the first write.
func TestMixedProgramsBeginAtTheirCommonLevel(t *testing.T) {
	for _, older := range []uint64{feature.LevelFirst, feature.MaxLevel - 1} {
		runInVirtualTime(t, fmt.Sprint("level ", older), func(t *testing.T) {
			c := newCluster(t, 3)
			c.start(1, true)
			c.start(2, true)
			c.leader()
			c.startProgram(3, older, true)
			must(c.clientOfFollower().Put(t.Context(), []byte("k"), []byte("v")))
			c.catchUp(3)
			require.EqualValues(t, older, c.status(c.leader()).Level)
		})
	}
}

// Goal: NODE-17, a late initial member with an older program gets nothing to apply, neither from
// the log nor in a Raft snapshot. The leader says why, and the member catches up after an
// upgrade.
func TestLateMemberWithAnOlderProgramGetsNoData(t *testing.T) {
	for _, older := range []uint64{feature.LevelFirst, feature.MaxLevel - 1} {
		for _, compacted := range []bool{false, true} {
			runInVirtualTime(t, fmt.Sprintf("level %d, compacted %t", older, compacted), func(t *testing.T) {
				var log output.Buffer
				c := newCluster(t, 3)
				c.tune = func(cfg *Config) {
					cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
					if compacted {
						cfg.Tuning.Node = func(n *node.Config, _ *node.Deps) { n.CompactBytes = 1000 }
					}
				}
				c.start(1, true)
				c.start(2, true)
				first := c.put(c.leader(), "k", "v")
				for range 20 {
					c.put(c.leader(), "k", strings.Repeat("v", 1000))
				}

				c.startProgram(3, older, true)
				time.Sleep(20 * time.Second)
				require.Less(t, c.group(3).Applied, first)
				require.Contains(t, log.String(), "node 3 gets no data, because it has not confirmed")
				require.NotContains(t, log.String(), "supports levels up to")

				c.stop(3)
				c.start(3, false)
				c.catchUp(3)
				require.EqualValues(t, feature.MaxLevel, c.status(3).Level)
			})
		}
	}
}
