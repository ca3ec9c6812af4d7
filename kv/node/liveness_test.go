package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/raft"
)

// quiescentRig is the leader of a quiescent group with three members.
func quiescentRig(t *testing.T) *rig {
	r := newRig(t, 3)
	r.cfg.Sharding.QuiesceAfter = 300 * time.Millisecond
	require.NoError(t, r.start())
	r.lead()
	for range 2000 {
		if r.quiescent() && r.n.Replica(0).Raft().Configuration().Members[0].Info != "" {
			break // the addresses are in the log, too
		}
		r.now = r.now.Add(5 * time.Millisecond)
		r.n.Receive(2, envelope.AppendAlive(nil, 7))
		r.n.Receive(3, envelope.AppendAlive(nil, 7))
		r.n.Tick()
		r.settle()
		r.acceptAllFrom(2, 3)
	}
	require.True(t, r.quiescent())
	r.settle()
	return r
}

// Goal: NODE-12, a group wakes when a watched node is silent for an election timeout or has
// restarted. Meanwhile the node sends one message per interval for all groups.
func TestGroupsAreQuiescentOnlyWhileTheirNodesAreAlive(t *testing.T) {
	alive := func(r *rig, from env.NodeID, incarnation uint64) {
		r.n.Receive(from, envelope.AppendAlive(nil, incarnation))
	}
	idle := func(r *rig, d time.Duration, from ...env.NodeID) {
		for end := r.now.Add(d); r.now < end; {
			r.now = r.now.Add(20 * time.Millisecond)
			for _, id := range from {
				alive(r, id, 7)
			}
			r.n.Tick()
			r.turn()
		}
	}
	r := quiescentRig(t)
	r.sent = nil
	idle(r, 3*time.Second, 2, 3)
	require.True(t, r.quiescent())
	messages := 0
	for _, e := range r.sent {
		_, ok := envelope.DecodeAlive(e.payload)
		require.True(t, ok, "a quiescent group sends nothing else")
		messages++
	}
	most := 2 * int(3*time.Second/r.cfg.HeartbeatInterval)
	require.GreaterOrEqual(t, messages, most/2, "late by half an interval at most")
	require.LessOrEqual(t, messages, most)
	idle(r, 2*r.cfg.ElectionTimeout, 2)
	require.False(t, r.quiescent(), "node 3 is silent")

	r = quiescentRig(t)
	idle(r, 100*time.Millisecond, 2, 3)
	alive(r, 3, 8)
	r.turn()
	require.False(t, r.quiescent(), "node 3 has restarted")
	require.Empty(t, r.n.liveness.peers)
}

// Requests that a quiescent leader serves without waking do not make its followers look
// unreachable, in the status or in the metrics. A follower whose node really is silent does.
func TestRequestsToAQuiescentGroupMakeNoFollowerSilent(t *testing.T) {
	r := quiescentRig(t)
	serve := func(alive ...env.NodeID) {
		for end := r.now.Add(4 * time.Second); r.now < end; {
			r.now = r.now.Add(20 * time.Millisecond)
			for _, id := range alive {
				r.n.Receive(id, envelope.AppendAlive(nil, 7))
			}
			r.call(watching(r.status().Last, "k"))
			r.call(&kvpb.Request{Id: 9, Kind: kvpb.RequestKind_SCAN, Stale: true})
			r.n.Tick()
			r.settle()
			r.acceptAllFrom(alive...)
		}
	}
	serve(2, 3)
	require.True(t, r.quiescent())
	for _, p := range r.status().Peers {
		require.Zero(t, p.SinceHeardMs)
	}
	serve(2)
	peers := r.status().Peers
	require.Less(t, peers[0].SinceHeardMs, uint64(1000))
	require.Greater(t, peers[1].SinceHeardMs, uint64(1000))
}

// followerRig is a quiescent follower of node 2. hear delivers a message and returns what the node
// sends.
func followerRig(t *testing.T) (r *rig, hear func(env.NodeID, raft.Message) []packet) {
	r = newRig(t, 3)
	r.cfg.Sharding.QuiesceAfter = 300 * time.Millisecond
	require.NoError(t, r.start())
	r.turn()
	hear = func(id env.NodeID, m raft.Message) []packet {
		r.sent = nil
		m.Group, m.From, m.To = r.n.Replica(0).Group(), raft.MakeReplicaID(uint64(id), 0), r.n.Replica(0).ID()
		r.hear(id, m)
		return r.sent
	}
	last := r.n.Replica(0).Raft().LastIndex() + 1
	first := []raft.Entry{{Index: last, Term: 2}}
	hear(2, raft.Message{Type: raft.MsgAppend, Term: 2, LogIndex: last - 1, LogTerm: 1, Entries: first, Commit: last, Round: 1})
	hear(2, raft.Message{Type: raft.MsgHeartbeat, Term: 2, LogIndex: last, LogTerm: 2, Commit: last, Round: 2, Quiesce: true})
	require.True(t, r.quiescent())
	return r, hear
}

// Goal: NODE-12, a quiescent follower votes at once for the follower that first noticed that the
// leader's node is silent. Method: another follower asks between two of this node's checks.
func TestFollowersOfASilentNodeVoteAtOnce(t *testing.T) {
	r, hear := followerRig(t)
	last := r.n.Replica(0).Raft().LastIndex()
	r.now = r.now.Add(r.cfg.ElectionTimeout)
	for _, e := range hear(3, raft.Message{Type: raft.MsgPreVote, Term: 3, LogIndex: last, LogTerm: 2}) {
		if m, ok := envelope.PeekRaft(e.payload); ok && m.Type == raft.MsgPreVoteResp {
			require.False(t, m.Reject)
			return
		}
	}
	t.Fatal("no response")
}

// Goal: NODE-23, a node that refuses connections is suspected by the replicas that it leads, and by
// no others. Method: reports about another follower, the leader, and to a leader.
func TestRefusedConnectionWakesFollowersOfThatNodeOnly(t *testing.T) {
	r, _ := followerRig(t)
	r.n.PeerRefused(3)
	r.turn()
	require.True(t, r.quiescent())
	r.n.PeerRefused(2)
	r.turn()
	require.False(t, r.quiescent())
	r.now = r.now.Add(r.cfg.ElectionTimeout)
	require.LessOrEqual(t, r.armed, r.now)
	r.n.Tick()
	r.turn()
	require.Equal(t, raft.PreCandidate, r.n.Replica(0).Raft().Role())

	r = quiescentRig(t)
	r.n.PeerRefused(2)
	r.turn()
	require.True(t, r.quiescent())
	r.n.Stop()
	r.n.PeerRefused(1)
}
