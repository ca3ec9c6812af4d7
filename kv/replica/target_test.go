package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
)

// targetOf returns a target with these nodes, where node n has store 10*n.
func targetOf(epoch uint64, nodes ...env.NodeID) *Target {
	w := &Target{Epoch: epoch}
	for _, n := range nodes {
		w.Nodes = append(w.Nodes, TargetNode{Node: n, Store: 10 * uint64(n)})
	}
	return w
}

// leader returns the leader with the highest term among the nodes that are not isolated.
func (g *group) leader() *testNode {
	var best *testNode
	for _, h := range g.nodes {
		if h.leads() && !g.isolated[h.id] && (best == nil || h.r.Raft().Term() > best.r.Raft().Term()) {
			best = h
		}
	}
	return best
}

// converge requests the target from the leader until it is reached, and returns the number of
// configurations with other voters.
func (g *group) converge(target *Target) (swaps int) {
	var voters []env.NodeID
	for range 400 {
		l := g.leader()
		if l == nil {
			l = g.elect(2)
		}
		if l.r.Membership().Converge(g.now, target) {
			return swaps
		}
		config := l.r.Raft().Configuration()
		for _, m := range config.Members {
			if g.node(raft.ReplicaID(m.ID)) == nil {
				require.NoError(g.t, g.add(raft.ReplicaID(m.ID)).start())
			}
		}
		if v := l.voterNodes(); !config.Joint() && !slices.Equal(v, voters) {
			if voters != nil {
				swaps++
			}
			voters = v
		}
		for _, h := range g.nodes {
			h.turn()
		}
		g.pass(l, 20*time.Millisecond)
	}
	require.Fail(g.t, "the target is never reached", "%+v", target)
	return 0
}

// voterNodes returns the nodes that vote, in ascending order.
func (h *testNode) voterNodes() (nodes []env.NodeID) {
	for _, m := range h.r.Raft().Configuration().Members {
		if m.Voter {
			nodes = append(nodes, env.NodeID(m.Node()))
		}
	}
	return nodes
}

// Goal: REP-16, a group reaches its target by one exchange of voters, and ignores older epochs.
// Method: replace one node, then all but one, then grow and shrink.
func TestGroupConvergesOnItsTarget(t *testing.T) {
	g, _ := settled(t, 3, nil)
	for i, step := range []struct {
		nodes []env.NodeID
		swaps int
	}{
		{[]env.NodeID{1, 2, 3}, 0},
		{[]env.NodeID{4, 2, 3}, 1},
		{[]env.NodeID{4, 5, 6}, 1},
		{[]env.NodeID{4, 5}, 1},
		{[]env.NodeID{5}, 1},
		{[]env.NodeID{1, 5, 2}, 1},
	} {
		target := targetOf(uint64(i+1), step.nodes...)
		require.LessOrEqual(t, g.converge(target), step.swaps, "%v", step.nodes)
		l := g.leader()
		require.ElementsMatch(t, step.nodes, l.voterNodes())
		require.Len(t, l.r.Raft().Configuration().Members, len(step.nodes))
		require.Equal(t, target.Epoch, l.r.Raft().Configuration().Epoch)
		before := l.r.Raft().ConfigIndex()
		require.True(t, l.r.Membership().Converge(g.now, target))
		require.False(t, l.r.Membership().Converge(g.now, targetOf(uint64(i), 7, 8, 9)), "an older epoch")
		require.Equal(t, before, l.r.Raft().ConfigIndex())
	}
}

// Goal (mutant MEMB-12): voters are not exchanged for inactive ones. Method: a target with an
// isolated node.
func TestVotersStayUntilTheNewOnesHaveCaughtUp(t *testing.T) {
	g, l := settled(t, 3, nil)
	target := targetOf(1, 1, 2, 4)
	id := raft.MakeReplicaID(4, 1)
	require.NoError(t, g.add(id).start())
	g.isolated[id] = true
	for range 100 {
		require.False(t, l.r.Membership().Converge(g.now, target))
		l.turn()
		g.pass(l, 20*time.Millisecond)
	}
	require.Equal(t, []env.NodeID{1, 2, 3}, l.voterNodes())
	g.isolated[id] = false
	require.Equal(t, 1, g.converge(target))
}

// Goal: a node that lost its log gets a new replica. For an initial member, the target must say
// that the store was replaced. Method: a target with another store for node 3.
func TestReplicaOnALostStoreIsReplaced(t *testing.T) {
	g, _ := settled(t, 3, nil)
	g.converge(targetOf(1, 1, 2, 3))
	old := g.leader().member(3)
	g.isolated[raft.ReplicaID(old.ID)] = true
	g.pass(g.leader(), 300*time.Millisecond)
	target := targetOf(2, 1, 2, 3)
	target.Nodes[2] = TargetNode{Node: 3, Store: 31, Replaced: true}
	g.converge(target)
	now := g.leader().member(3)
	require.Equal(t, uint64(31), now.Store)
	require.NotEqual(t, old.ID, now.ID)
	require.True(t, now.Voter)
}

// Goal: a departing leader that cannot reach a new member lets another voter try, and does not get
// the leadership back.
func TestDepartingLeaderGivesWayIfALearnerIsSilent(t *testing.T) {
	g, _ := settled(t, 3, nil)
	g.converge(targetOf(1, 1, 2, 3))
	require.EqualValues(t, 1, g.leader().id.Node())
	id := raft.MakeReplicaID(4, 1)
	require.NoError(t, g.add(id).start())
	g.isolated[id] = true
	target := targetOf(2, 4, 2, 3)
	for i := range 200 {
		l := g.leader()
		require.False(t, l.r.Membership().Converge(g.now, target))
		require.True(t, i < 50 || l.id.Node() != 1, "node 1 leads in round %d", i)
		for _, h := range g.nodes {
			h.turn()
		}
		g.pass(l, 20*time.Millisecond)
	}
}
