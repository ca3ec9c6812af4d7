package server

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// httpGet fetches a path from the HTTP listener of a node.
func httpGet(t *testing.T, s *Server, path string) (code int, body string) {
	t.Helper()
	open := func(ctx context.Context, _, address string) (net.Conn, error) {
		return environmentOf(t).dial(ctx, address)
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: open}}
	resp, err := client.Get("http://" + s.MetricsAddr() + path)
	require.NoError(t, err)
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return resp.StatusCode, string(data)
}

// probe returns the answer of a node to /livez or /readyz.
func probe(t *testing.T, s *Server, path string) (ok bool, body string) {
	t.Helper()
	code, line := httpGet(t, s, path)
	require.Contains(t, []int{http.StatusOK, http.StatusServiceUnavailable}, code)
	require.Equal(t, 1, strings.Count(line, "\n"))
	return code == http.StatusOK, strings.TrimSpace(line)
}

func (c *cluster) awaitReady(ids ...env.NodeID) {
	c.t.Helper()
	for _, id := range ids {
		eventually(c.t, func() bool { return c.servers[id].probes.unready() == "" })
	}
}

// awaitLevel waits until all nodes are at their highest feature level. If an initial member is
// late, as on a busy machine, an unsharded cluster begins at the first level.
func (c *cluster) awaitLevel() {
	c.t.Helper()
	for id := range c.servers {
		c.await("the feature level is raised", func() bool {
			st := c.status(id)
			return st.Level == st.MaxLevel
		})
	}
}

// awaitWhole waits until each of these groups has all its replicas. If an initial member is late,
// as on a busy machine, they begin with fewer.
func (c *cluster) awaitWhole(groups int) {
	c.t.Helper()
	eventually(c.t, func() bool {
		for _, s := range c.servers {
			if counts, known := s.counts(c.t.Context()); known {
				return counts.Groups[placement.PhaseOK] == groups
			}
		}
		return false
	})
}

// SRV-10: nodes of a new cluster become ready, also those without replicas, one that joins later,
// and those of an unsharded cluster. They stay ready when the majority is lost; a node that starts
// then is not ready, and says why.
func TestReadyMeansCaughtUpOnce(t *testing.T) {
	t.Parallel()
	forPartitions(t, []int{0, 3}, func(t *testing.T, partitions int) {
		c := newCluster(t, 4)
		all := c.members
		initialMembers := map[env.NodeID]string{1: all[1], 2: all[2], 3: all[3]}
		c.tune = func(cfg *Config) {
			cfg.Partitions, cfg.MetricsAddress = partitions, "127.0.0.1:0"
			cfg.Members = initialMembers
			if cfg.Node == 4 {
				cfg.Members, cfg.Join = all, true
			}
		}
		for id := range initialMembers {
			c.start(id, true)
		}
		c.awaitReady(1, 2, 3)
		c.start(4, true)
		c.awaitReady(4)

		c.kill(4)
		c.stop(3)
		c.stop(2)
		ok, body := probe(t, c.servers[1], "/readyz")
		require.True(t, ok, body)
		require.Equal(t, "ready", body)
		c.stop(1)
		c.start(1, false)
		eventually(t, func() bool {
			ok, body = probe(t, c.servers[1], "/readyz")
			require.False(t, ok)
			require.Contains(t, body, "not ready: ")
			return strings.Contains(body, "no leader")
		})
		ok, body = probe(t, c.servers[1], "/livez")
		require.True(t, ok, body)
		c.start(2, false)
		c.start(3, false)
		c.awaitReady(1, 2, 3)
	})
}

// NODE-21: a restarted node is ready only when it has all that was committed before its start, also
// if its partitions sleep. So a rollout that waits for it never has two nodes behind.
func TestARolloutHasOneNodeBehindAtATime(t *testing.T) {
	inVirtualTime(t, testARolloutHasOneNodeBehindAtATime)
}

func testARolloutHasOneNodeBehindAtATime(t *testing.T) {
	c := startCluster(t, 3, func(cfg *Config) { cfg.Partitions, cfg.MetricsAddress = 4, "127.0.0.1:0" })
	c.awaitReady(1, 2, 3)
	c.awaitWhole(5)
	for id := env.NodeID(1); id <= 3; id++ {
		c.stop(id)
		for i := range 40 {
			c.put(id%3+1, string(rune('a'+i)), strings.Repeat("v", 1000))
		}
		committed := map[uint64]uint64{}
		for other := range c.servers {
			for _, g := range c.status(other).Groups {
				committed[g.Group] = max(committed[g.Group], g.Commit)
			}
		}
		c.start(id, false)
		c.awaitReady(id)
		st := c.status(id)
		require.Len(t, st.Groups, 5)
		for _, g := range st.Groups {
			require.GreaterOrEqual(t, g.Applied, committed[g.Group], "group %d", g.Group)
		}
	}
}

// NODE-21: a restarted node becomes ready though its partitions slept, and nobody uses them.
func TestReadyWithSleepingPartitions(t *testing.T) { inVirtualTime(t, testReadyWithSleepingPartitions) }

func testReadyWithSleepingPartitions(t *testing.T) {
	c := startCluster(t, 3, withPartitions(4))
	c.awaitReady(1, 2, 3)
	c.awaitWhole(5)
	for id := range c.members {
		s := c.servers[id]
		eventually(t, func() bool {
			asleep := 0
			require.NoError(t, s.loop.Call(t.Context(), func() {
				for r := range s.node.Replicas() {
					if r.Raft().Quiescent() {
						asleep++
					}
				}
			}))
			return asleep >= 4
		})
		c.kill(id)
		c.start(id, false)
		c.awaitReady(id)
	}
}

// SRV-10: the answers from a start to the end, also while the event loop hangs.
func TestProbesThroughTheLifeOfANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &probes{}
		time.Sleep(time.Hour)
		require.Equal(t, "the node is opening its data", p.unready())
		require.Empty(t, p.hung())
		p.note("something")
		require.Equal(t, "something", p.unready())
		p.note("")
		require.Empty(t, p.unready())
		time.Sleep(hungAfter - 1)
		require.Empty(t, p.hung())
		time.Sleep(time.Nanosecond)
		require.Equal(t, "the event loop has not answered for 10s", p.hung())
		require.Empty(t, p.unready(), "the other nodes may serve meanwhile")
		p.end("the node is stopping")
		p.end("later")
		require.Equal(t, "the node is stopping", p.unready())
		require.Empty(t, p.hung())
	})
}

// SRV-10: a node whose event loop hangs is not alive, one that failed is not ready.
func TestProbesOfANodeInTrouble(t *testing.T) { inVirtualTime(t, testProbesOfANodeInTrouble) }

func testProbesOfANodeInTrouble(t *testing.T) {
	c := newCluster(t, 1)
	c.tune = func(cfg *Config) { cfg.MetricsAddress = "127.0.0.1:0" }
	s := c.start(1, true)
	c.awaitReady(1)
	blocked, release := make(chan struct{}), make(chan struct{})
	s.loop.Post(func() { close(blocked); <-release })
	<-blocked
	s.probes.mu.Lock()
	s.probes.beat = time.Now().Add(-hungAfter)
	s.probes.mu.Unlock()
	ok, body := probe(t, s, "/livez")
	require.False(t, ok)
	require.Contains(t, body, "not alive: the event loop")
	ok, _ = probe(t, s, "/readyz")
	require.True(t, ok)
	close(release)
	eventually(t, func() bool { return s.probes.hung() == "" })
	s.loop.Post(func() { s.node.Fail(errors.New("disk on fire")) })
	<-s.Failed()
	eventually(t, func() bool { return s.probes.unready() != "" })
	_, body = probe(t, s, "/readyz")
	require.Equal(t, "not ready: the node has failed: its log says why", body)
}
