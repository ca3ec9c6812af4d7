package server

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/osio"
)

// change repeats a change of the members at the leader until it is done.
func (c *cluster) change(req *kvpb.ChangeMembersRequest) {
	c.t.Helper()
	c.await(fmt.Sprint("done: ", req), func() bool {
		var resp *kvpb.ChangeMembersResponse
		for _, s := range c.servers {
			require.NoError(c.t, s.loop.Call(c.t.Context(), func() {
				s.node.ChangeMembers(req, func(r *kvpb.ChangeMembersResponse) { resp = r })
			}))
			require.NotEqual(c.t, kvpb.Code_INVALID, resp.Code, resp.Message)
			if resp.Code == kvpb.Code_OK {
				break
			}
		}
		return resp.Done
	})
}

func (c *cluster) remove(id env.NodeID) {
	c.t.Helper()
	c.change(&kvpb.ChangeMembersRequest{Change: &kvpb.ChangeMembersRequest_Remove{Remove: &kvpb.RemoveMember{Node: uint64(id)}}})
}

// written are the addresses that a node has saved.
func (c *cluster) written(id env.NodeID) []env.NodeID {
	peers, err := datadir.ReadPeers(osio.RealFS(), c.config(id, false).Dir)
	require.NoError(c.t, err)
	var ids []env.NodeID
	for peer, address := range peers {
		require.Equal(c.t, c.members[peer], address)
		ids = append(ids, peer)
	}
	slices.Sort(ids)
	return ids
}

// A node started with Join waits, becomes a voter when it is added, and PEERS of all nodes follow.
// Restarted with only its own address, it finds its cluster. When an initial member is removed
// PEERS follow again.
func TestNodeJoinsAndPeersFollowTheMembership(t *testing.T) {
	inVirtualTime(t, testNodeJoinsAndPeersFollowTheMembership)
}

func testNodeJoinsAndPeersFollowTheMembership(t *testing.T) {
	c := newCluster(t, 3)
	all := c.members
	for id := env.NodeID(1); id <= 2; id++ {
		cfg := c.config(id, true)
		cfg.Members = map[env.NodeID]string{1: all[1], 2: all[2]}
		c.startWith(cfg)
	}
	c.put(1, "k", "v")

	cfg := c.config(3, false)
	cfg.Join = true
	c.startWith(cfg)
	_, err := c.clients[3].Get(t.Context(), &kvpb.GetRequest{Key: []byte("k")})
	require.ErrorContains(t, err, "not a member of the cluster yet")
	c.change(&kvpb.ChangeMembersRequest{Change: &kvpb.ChangeMembersRequest_Add{Add: &kvpb.AddMember{
		Node: 3, Address: all[3], Store: c.status(3).Store,
	}}})
	c.await("node 3 is a voter", func() bool { return c.isVoter(3, 3) })
	require.Equal(t, "v", string(c.get(3, "k").Value))
	for id, others := range map[env.NodeID][]env.NodeID{1: {2, 3}, 2: {1, 3}, 3: {1, 2}} {
		c.await("PEERS follow the addition", func() bool { return slices.Equal(others, c.written(id)) })
	}

	c.stop(3)
	cfg = c.config(3, false)
	cfg.Members = map[env.NodeID]string{3: all[3]}
	c.startWith(cfg)
	c.kill(2)
	c.put(3, "needs", "both")
	c.start(2, false)

	c.remove(1)
	c.kill(1)
	for id, others := range map[env.NodeID][]env.NodeID{2: {3}, 3: {2}} {
		c.await("PEERS follow the removal", func() bool { return slices.Equal(others, c.written(id)) })
	}
	c.put(2, "without", "node 1")
}

// startWithoutTimeouts starts three nodes that do not time out in hand-overs or elections. Node 1
// has a normal election timeout until the cluster has a leader. It needs virtual time: if a stall
// of the machine makes node 1 step down, the others refuse their votes until their own timeout.
func (c *cluster) startWithoutTimeouts() (leader env.NodeID) {
	c.start(1, true)
	c.tune = func(cfg *Config) { cfg.ElectionTimeout, cfg.handOverTimeout = hang, hang }
	c.start(2, true)
	c.start(3, true)
	// Before the first write, a new leader waits several election timeouts for a node that is down.
	c.put(1, "k", "v")
	first := kvpb.NewClusterClient(dialNode(c.t, c.members[1], nil))
	c.await("node 2 has taken over", func() bool {
		_, _ = first.TransferLeader(c.t.Context(), &kvpb.TransferLeaderRequest{ToNode: 2})
		return c.leader() == 2
	})
	c.kill(1)
	c.start(1, false)
	c.await("all nodes are connected", c.connected)
	return c.leader()
}

// connected reports whether each running node can send votes to all the others.
func (c *cluster) connected() bool {
	for from, s := range c.servers {
		for to := range c.servers {
			if from != to && !s.peers.Stats(to, env.ChannelControl).Connected {
				return false
			}
		}
	}
	return true
}

// SRV-5: a graceful stop of the leader costs one election in one term, won by the node that takes
// over, and no client's request is refused or lost. Each leader in turn is stopped and restarted
// under load.
func TestStoppingTheLeaderHandsOverFirst(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, testStoppingTheLeaderHandsOverFirst)
}

func testStoppingTheLeaderHandsOverFirst(t *testing.T) {
	c := newCluster(t, 3)
	leader, endpoints := c.startWithoutTimeouts(), slices.Collect(maps.Values(c.members))
	var working sync.WaitGroup
	var done atomic.Bool
	var acknowledged atomic.Int64
	for i := range 4 {
		cl, err := client.Dial(t.Context(), client.Config{Endpoints: endpoints, Dialer: c.env.dial, RequestTimeout: hang, Seed: uint64(i + 1)})
		require.NoError(t, err)
		defer func() { require.NoError(t, cl.Close()) }()
		working.Go(func() {
			for n := 0; !done.Load(); n++ {
				_, err := cl.Do(context.Background(), client.Op{Kind: client.KindPut, Key: fmt.Append(nil, i, n%10), Value: fmt.Append(nil, n)})
				if err != nil {
					t.Errorf("client %d: %v", i, err)
					return
				}
				acknowledged.Add(1)
			}
		})
	}
	for range 4 {
		term, stopped := c.group(leader).Term, c.servers[leader]
		c.stop(leader)
		// Its loop has ended, so it can be asked from here.
		last := stopped.node.Status().Groups[0]
		require.Equal(t, "follower", last.Role, "it did not stop while it led")
		require.Equal(t, term+1, last.Term)
		next := c.leader()
		require.NotEqual(t, leader, next)
		require.Equal(t, term+1, c.group(next).Term, "one election, by the node that was told to take over")
		before := acknowledged.Load()
		c.await("work goes on", func() bool { return acknowledged.Load() > before+20 })
		c.start(leader, false)
		c.await("the node is back", func() bool {
			return c.group(leader).Applied >= c.group(next).SnapIndex && c.group(leader).LeaderNode == uint64(next) && c.connected()
		})
		require.Equal(t, term+1, c.group(next).Term)
		leader = next
	}
	done.Store(true)
	working.Wait()
}

// With LeaseReads the leader has a lease once the others answered, and still reads its own writes.
// Without, it never has one.
func TestLeaseReadsAreAnOption(t *testing.T) {
	t.Parallel()
	for _, on := range []bool{true, false} {
		c := startCluster(t, 3, func(cfg *Config) { cfg.LeaseReads, cfg.MaxClockDrift = on, 10_000 })
		leader := c.leader()
		c.put(leader, "k", "v")
		if on {
			c.await("the leader has a lease", func() bool { return c.group(leader).Lease })
		}
		require.Equal(t, "v", string(c.get(leader, "k").Value))
		if !on {
			require.False(t, c.group(leader).Lease)
		}
		for id := range c.members {
			c.stop(id)
		}
	}
}
