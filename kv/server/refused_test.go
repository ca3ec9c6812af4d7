package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/env"
)

// Followers replace a leader whose process has ended without waiting for an election timeout.
// Method: theirs is an hour, and only node 1 can be elected first. It must not step down on a busy
// machine, so it has a long one, too. The heartbeat intervals of the others differ so much that
// they do not campaign at the same time, and split the votes.
func TestLeaderThatRefusesConnectionsIsReplacedWithoutATimeout(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	c := startCluster(t, 3, func(cfg *Config) {
		cfg.ElectionTimeout = 2 * time.Second
		if cfg.Node > 1 {
			cfg.ElectionTimeout = time.Hour
		}
		if cfg.Node > 2 {
			cfg.HeartbeatInterval = time.Second
		}
	})
	follows := func(id env.NodeID) bool {
		g := c.group(id)
		return g.LeaderNode == 1 && g.Applied == c.group(1).Applied && c.servers[id].peers.Stats(1, env.ChannelControl).Connected
	}
	c.put(1, "k", "v")
	c.await("both have the whole log of node 1, and are connected to it", func() bool { return follows(2) && follows(3) })
	term := c.group(2).Term
	c.kill(1)
	next := c.leader()
	require.Greater(t, c.group(next).Term, term)
	c.put(next, "k", "v")
}
