package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// change repeats a request until it is done, and returns how often the configuration changed.
func (g *group) change(l *testNode, ch Change) (steps int) {
	for range 200 {
		before := l.r.Raft().ConfigIndex()
		done, err := l.r.Membership().Change(g.now, ch)
		if err != nil {
			require.ErrorIs(g.t, err, raft.ErrChangePending)
		}
		if l.r.Raft().ConfigIndex() != before {
			steps++
		}
		if done {
			return steps
		}
		l.turn()
		g.pass(l, 20*time.Millisecond)
	}
	require.Fail(g.t, "the change is never reached", "%+v", ch)
	return 0
}

func (h *testNode) member(node uint64) confchange.Member {
	m, _ := h.r.Raft().Configuration().OnNode(node)
	return m
}

// Goal: REP-14, a change takes one step, and repeating it does nothing. Method: request each kind
// twice.
func TestChangesAreIdempotent(t *testing.T) {
	g, l := settled(t, 3, nil)
	id := raft.MakeReplicaID(4, 1)
	require.NoError(t, g.add(id).start())
	learner := Change{Kind: AddNode, Node: 4, Address: "here", Store: 44, Learner: true}
	voter := learner
	voter.Learner = false
	moved := voter
	moved.Address = "there"
	for _, ch := range []Change{
		learner, voter, moved,
		{Kind: SetPriority, Node: 2, Priority: 0},
		{Kind: SetPriority, Node: 4, Priority: 0},
		{Kind: DemoteNode, Node: 4},
		{Kind: PromoteNode, Node: 4},
		{Kind: RemoveNode, Node: 4},
		{Kind: RemoveNode, Node: 4},
	} {
		g.change(l, ch)
		require.Zero(t, g.change(l, ch), "%+v was reached", ch)
		m := l.member(4)
		switch ch.Kind {
		case AddNode:
			require.Equal(t, !ch.Learner, m.Voter)
			require.Equal(t, ch.Address, m.Info)
		case DemoteNode:
			require.True(t, m.Learner && !m.Promote)
			g.pass(l, time.Second)
			require.True(t, l.member(4).Learner, "a demoted voter is not promoted automatically")
		case PromoteNode:
			require.True(t, m.Voter)
		case RemoveNode:
			require.Zero(t, m.ID)
		}
	}
	g.change(l, Change{Kind: SetPriority, Node: 1, Priority: 7})
	require.Equal(t, uint8(7), l.member(1).Priority)
	require.Zero(t, g.change(l, Change{Kind: SetPriority, Node: 1, Priority: 7}))
}

// Goal: impossible changes are rejected, and only the leader accepts changes. Method: one of each.
func TestImpossibleChangesAreRejected(t *testing.T) {
	g, l := settled(t, 1, nil)
	at := l.r.Raft().ConfigIndex()
	for _, ch := range []Change{
		{Kind: RemoveNode, Node: 1},
		{Kind: DemoteNode, Node: 1},
		{Kind: PromoteNode, Node: 2},
		{Kind: SetPriority, Node: 2},
		{Kind: AddNode, Node: 2},
		{Kind: AddNode, Node: 2, Address: "x"},
		{Kind: AddNode, Node: 2, Store: 1},
		{Kind: AddNode, Node: 1, Address: "x", Store: 5},
		{Kind: AddNode, Node: 1, Address: "x", Learner: true},
		{Kind: 99, Node: 1},
	} {
		done, err := l.r.Membership().Change(g.now, ch)
		require.False(t, done)
		require.ErrorIs(t, err, ErrRejected, "%+v", ch)
	}
	require.Equal(t, at, l.r.Raft().ConfigIndex())
	require.ErrorIs(t, l.r.Membership().TransferLeadership(g.now, 2), ErrRejected)
	require.False(t, l.r.Membership().HandOver(g.now), "there is no other voter: nothing to wait for")
	l.r.Stop()
	_, err := l.r.Membership().Change(g.now, Change{Kind: RemoveNode, Node: 1})
	require.ErrorIs(t, err, raft.ErrNotLeader)

	g, l = settled(t, 3, nil)
	f := g.nodes[1]
	_, err = f.r.Membership().Change(g.now, Change{Kind: RemoveNode, Node: 9})
	require.ErrorIs(t, err, raft.ErrNotLeader)
	require.ErrorIs(t, f.r.Membership().TransferLeadership(g.now, 9), raft.ErrNotLeader, "a follower may not know the members")
	l.r.Membership().Rejoin(g.now, 9, 5, "x")
	l.r.Membership().Rejoin(g.now, 1, 5, "x")
	l.r.Membership().Rejoin(g.now, 2, 0, "x")
	f.r.Membership().Rejoin(g.now, 3, 5, "x")
	require.Equal(t, uint64(1), l.r.Raft().ConfigIndex(), "not a member, the leader itself, no store, not the leader")
}

// Goal: a node that could never become a voter is not added. Method: a group with the maximum of
// voters.
func TestVotersBeyondTheMaximumAreRejected(t *testing.T) {
	g, l := settled(t, confchange.MaxVoters, nil)
	full := Change{Kind: AddNode, Node: 10, Address: "a", Store: 7}
	_, err := l.r.Membership().Change(g.now, full)
	require.ErrorIs(t, err, ErrRejected)
	require.ErrorContains(t, err, "9 voters")
	learner := full
	learner.Learner = true
	require.NoError(t, g.add(raft.MakeReplicaID(10, 1)).start())
	g.change(l, learner)
	_, err = l.r.Membership().Change(g.now, Change{Kind: PromoteNode, Node: 10})
	require.ErrorIs(t, err, ErrRejected)
	g.change(l, Change{Kind: RemoveNode, Node: 9})
	g.pass(l, time.Second)
	g.change(l, Change{Kind: PromoteNode, Node: 10})
	require.True(t, l.member(10).Voter)
}

// Goal (mutant MEMB-12): a learner is promoted once it has caught up, also by a new leader. Method:
// add a dead node; depose the leader; start the node.
func TestPromotionWaitsForTheLearnerAndSurvivesTheLeader(t *testing.T) {
	g, l := settled(t, 3, nil)
	g.fill(l, 20)
	_, err := l.r.Membership().Change(g.now, Change{Kind: AddNode, Node: 4, Address: "x", Store: 44})
	require.NoError(t, err)
	l.turn()
	g.pass(l, 3*time.Second)
	require.True(t, l.member(4).Learner, "it never responded")
	next := g.elect(2)
	g.pass(next, time.Second)
	require.True(t, next.member(4).Learner)
	require.NoError(t, g.add(raft.MakeReplicaID(4, 1)).start())
	for range 100 {
		g.pass(next, 50*time.Millisecond)
	}
	require.True(t, next.member(4).Voter)
	require.False(t, next.r.Raft().Configuration().Joint())
	g.requireConverged()
}

// Goal: an up-to-date voter with a higher priority becomes leader. Method: prefer the third
// replica.
func TestLeadershipGoesToThePreferredVoter(t *testing.T) {
	g, l := settled(t, 3, nil)
	g.isolated[3] = true
	g.change(l, Change{Kind: SetPriority, Node: 3, Priority: 9})
	g.pass(l, time.Second)
	require.True(t, l.leads(), "the preferred voter is isolated")
	delete(g.isolated, 3)
	for range 100 {
		g.pass(l, 50*time.Millisecond)
	}
	require.True(t, g.nodes[2].leads())
	g.pass(g.nodes[2], time.Second)
	require.True(t, g.nodes[2].leads(), "and keeps it")
}

// Goal: a damaged node's replica is replaced once; a removed one does not return. Method: repeat
// the request, also to a new leader.
func TestRejoinReplacesOnce(t *testing.T) {
	g, l := settled(t, 3, nil)
	g.change(l, Change{Kind: SetPriority, Node: 1, Priority: 9})
	id := raft.MakeReplicaID(3, 1)
	l.r.Membership().Rejoin(g.now, 3, 77, "there")
	require.False(t, l.r.Raft().Configuration().Joint(), "the replica responds, so it has lost nothing, and is not replaced")
	g.isolated[3] = true
	g.pass(l, time.Second)
	require.NoError(t, g.add(id).start())
	l.r.Membership().Rejoin(g.now, 3, 77, "there")
	require.True(t, l.r.Raft().Configuration().Joint())
	l.turn()
	l.r.Membership().Rejoin(g.now, 3, 77, "there")
	for range 60 {
		g.pass(l, 50*time.Millisecond)
		l.r.Membership().Rejoin(g.now, 3, 77, "there")
	}
	m := l.member(3)
	require.Equal(t, confchange.Member{ID: uint64(id), Voter: true, Store: 77, Info: "there"}, m)
	g.requireConverged()
	require.Equal(t, uint32(1), l.r.Raft().Configuration().Generation)

	g.change(l, Change{Kind: RemoveNode, Node: 3})
	l.r.Membership().Rejoin(g.now, 3, 78, "there")
	require.Zero(t, l.member(3).ID)
}

// Goal: a leader fills in the addresses that are missing, and only these. Method: a node that knows
// some of them.
func TestMissingAddressesAreFilledIn(t *testing.T) {
	g, l := settled(t, 3, nil)
	known := map[env.NodeID]string{1: "one", 2: "two"}
	for range 3 {
		l.r.Membership().SetAddresses(g.now, func(n env.NodeID) string { return known[n] })
		l.finishTurn()
		g.pass(l, 50*time.Millisecond)
	}
	require.Equal(t, []string{"one", "two", ""}, []string{l.member(1).Info, l.member(2).Info, l.member(3).Info})
	at := l.r.Raft().ConfigIndex()
	known[1] = "another"
	l.r.Membership().SetAddresses(g.now, func(n env.NodeID) string { return known[n] })
	require.Equal(t, at, l.r.Raft().ConfigIndex(), "a known address stays")
	require.Positive(t, g.nodes[1].configs)
}

// Goal: REP-5 on followers, reads see earlier commits. Method: write at the leader, read at each
// replica.
func TestFollowersServeLinearizableReads(t *testing.T) {
	g, l := settled(t, 3, nil)
	w := l.put("k", "new")
	l.turn()
	g.exchange() // committed, and applied nowhere
	require.Zero(t, w.ends)
	var all []*read
	for _, h := range g.nodes {
		rd := h.reader("k")
		h.r.ReadHere(rd)
		h.turn()
		all = append(all, rd)
	}
	for range 5 {
		g.settle()
		g.heartbeat(1)
	}
	for _, rd := range all {
		require.Equal(t, "new", string(rd.value.Value), rd.name)
		require.GreaterOrEqual(t, rd.ranAt, rd.floor)
	}
	f := g.nodes[1]
	for range f.r.cfg.MaxWaitingReads {
		f.r.ReadHere(f.reader("k"))
	}
	over := f.reader("k")
	f.r.ReadHere(over)
	require.Equal(t, Overloaded, over.drop)
	f.r.Stop()
	late := f.reader("k")
	f.r.ReadHere(late)
	require.Equal(t, Stopped, late.drop)
}

// Goal: writes during a leadership transfer are rejected and not applied. Method: write during one.
func TestWritesDuringATransferAreRejected(t *testing.T) {
	g, l := settled(t, 3, nil)
	g.isolated[2] = true
	require.NoError(t, l.r.Membership().TransferLeadership(g.now, 2))
	w := l.put("k", "v")
	l.turn()
	require.Equal(t, Overloaded, w.drop)
	require.True(t, l.r.Membership().HandOver(g.now), "one is in progress")
	delete(g.isolated, 2)
	g.pass(l, time.Second)
	require.False(t, l.proposed[string(w.payload)])
}
