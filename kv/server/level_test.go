package server

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// forReadModes runs a subtest in virtual time for each kind of read.
func forReadModes(t *testing.T, test func(t *testing.T, mode ...client.Option)) {
	for name, mode := range map[string][]client.Option{"leader": nil, "follower": {client.WithFollower()}, "stale": {client.WithStale()}} {
		runInVirtualTime(t, name, func(t *testing.T) { test(t, mode...) })
	}
}

// clientOfFollower returns a client that knows only a follower among nodes 1 and 2.
func (c *cluster) clientOfFollower() *client.Client {
	follower := env.NodeID(1)
	if c.leader() == follower {
		follower = 2
	}
	return c.client(client.Config{Endpoints: []string{c.members[follower]}, RequestTimeout: time.Minute})
}

// Goal: a read that needs a feature level waits until a new cluster has decided on its level.
// Method: read through a follower while the leader waits for the third initial member.
func TestReadsWaitForTheLevelOfANewCluster(t *testing.T) {
	forReadModes(t, func(t *testing.T, mode ...client.Option) {
		c := newCluster(t, 3)
		c.tune = func(cfg *Config) { cfg.ElectionTimeout = 2 * time.Second }
		c.start(1, true)
		c.start(2, true)
		cl := c.clientOfFollower()
		read := make(chan error, 1)
		go func() {
			_, err := cl.TTL(t.Context(), []byte("k"), mode...)
			read <- err
		}()
		time.Sleep(time.Second)
		require.EqualValues(t, feature.LevelFirst, c.status(c.leader()).Level)
		c.start(3, true)
		require.NoError(t, <-read)
	})
}

// Goal: a client that knows only a follower learns that the feature level is too low.
// Method: some initial members do not support the level.
func TestReadsThroughAFollowerReportALowLevel(t *testing.T) {
	forReadModes(t, func(t *testing.T, mode ...client.Option) {
		const low = feature.LevelExpiry - 1
		for _, supported := range [][]uint64{{low, low}, {feature.MaxLevel, feature.MaxLevel, feature.LevelFirst}} {
			c := newCluster(t, 3)
			for i, level := range supported {
				c.startProgram(env.NodeID(i+1), level, true)
			}
			c.put(c.leader(), "k", "v")
			_, err := c.clientOfFollower().TTL(t.Context(), []byte("k"), mode...)
			require.ErrorIs(t, err, client.ErrInvalid)
			require.ErrorContains(t, err, "holdfast cluster upgrade")
		}
	})
}

// Goal: a node that has missed an upgrade because it was removed sends its readers elsewhere.
// Method: a cluster upgrades without one node, which keeps its replica. That node either knows of
// its removal, since it was the leader, or was down at the time.
func TestNodesOutOfServiceAskForNoUpgrade(t *testing.T) {
	for name, aware := range map[string]bool{"aware": true, "unaware": false} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := startCluster(t, 3, func(cfg *Config) { cfg.Tuning.MaxLevel = feature.LevelExpiry - 1 })
			c.put(1, "k", "v")
			removed := c.leader()
			if aware {
				c.remove(removed)
				require.Nil(t, c.member(removed, removed))
				c.stop(removed)
			} else {
				c.stop(removed)
				c.remove(removed)
			}

			c.tune = nil
			others := slices.Sorted(maps.Keys(c.servers))
			for _, id := range others {
				c.stop(id)
				c.start(id, false)
			}
			c.await("the upgrade", func() bool {
				operator := kvpb.NewClusterClient(dialNode(t, c.members[c.leader()], nil))
				return must(operator.Upgrade(t.Context(), &kvpb.UpgradeRequest{})).Done
			})

			// The others are down, so that they cannot tell the removed node anything.
			for _, id := range others {
				c.stop(id)
			}
			c.start(removed, false)
			resp, err := c.clients[removed].Do(t.Context(), &kvpb.Request{
				Kind: kvpb.RequestKind_READ, Stale: true, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET_TTL, Key: []byte("k")}},
			})
			require.NoError(t, err)
			require.Equal(t, kvpb.Code_NOT_LEADER, resp.Code, resp.Message)
		})
	}
}
