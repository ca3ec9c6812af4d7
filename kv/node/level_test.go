package node

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
)

// Goal: an unsharded cluster with a feature level only admits nodes that are ready for it.
func TestOnlyReadyNodesAreAdded(t *testing.T) {
	r := leaderAt(t, feature.MaxLevel)
	r.settle()
	require.EqualValues(t, feature.MaxLevel, r.n.Status().Level)

	add := func() *kvpb.ChangeMembersResponse {
		var got *kvpb.ChangeMembersResponse
		r.n.ChangeMembers(&kvpb.ChangeMembersRequest{Change: &kvpb.ChangeMembersRequest_Add{Add: &kvpb.AddMember{
			Node: 2, Address: "there:1", Store: 22,
		}}}, func(resp *kvpb.ChangeMembersResponse) { got = resp })
		r.settle()
		return got
	}
	ready := envelope.Readiness{Store: 22, Supported: feature.MaxLevel, Accepted: feature.LevelFirst}
	for _, wrong := range []envelope.Readiness{{}, ready, {Store: 23, Supported: feature.MaxLevel, Accepted: feature.MaxLevel}} {
		r.n.Receive(2, envelope.AppendReadiness(nil, wrong))
		resp := add()
		require.Equal(t, kvpb.Code_OVERLOADED, resp.Code)
		require.Contains(t, resp.Message, "has not confirmed")
		require.Len(t, r.n.Replica(TheGroup).Raft().Configuration().Members, 1)
	}
	ready.Accepted = feature.MaxLevel
	r.n.Receive(2, envelope.AppendReadiness(nil, ready))
	require.Equal(t, kvpb.Code_OK, add().Code)
	require.Len(t, r.n.Replica(TheGroup).Raft().Configuration().Members, 2)
}

// Goal: a follower gives a stale read no permanent error because of its own feature level, which
// may be outdated, unless it has a leader, has applied a write, and was never ready for that level.
func TestFollowerLeavesRejectionsForTheLevelToTheLeader(t *testing.T) {
	read := func() *kvpb.Request { return &kvpb.Request{Kind: kvpb.RequestKind_KEYSPACE_READ, Stale: true} }
	follower := newRig(t, 3)
	follower.expect(kvpb.Code_NOT_LEADER, read()) // It may have been removed.
	follower.depose()
	follower.expect(kvpb.Code_NOT_LEADER, read()) // The cluster may have begun without it.
	follower.lead().call(putting("k", "v"))
	follower.settle()
	follower.acceptAll()
	follower.depose()
	require.Equal(t, kvpb.Reason_FEATURE_LEVEL_TOO_LOW, follower.expect(kvpb.Code_INVALID, read()).Reason)
	follower.cfg.Limits.MaxLevel = feature.LevelKeyspaces
	require.NoError(t, follower.start())
	follower.settle()
	follower.depose()
	unwritten, _ := follower.n.Replica(TheGroup).Unwritten()
	require.False(t, unwritten)
	follower.expect(kvpb.Code_NOT_LEADER, read())
	resp := leaderAt(t, feature.LevelKeyspaces-1).expect(kvpb.Code_INVALID, read())
	require.Equal(t, kvpb.Reason_FEATURE_LEVEL_TOO_LOW, resp.Reason)
}

// Goal: a node that has just started never tells a client to upgrade a cluster that has, or is
// about to get, the highest feature level.
// Method: run the jobs of a new and then of a restarted node in random orders, and read after each.
func TestStartingNodeNeverAsksForAnUpgrade(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		r := newRig(t, 1)
		r.cfg.Limits.MaxLevel = feature.MaxLevel
		for range 2 {
			require.NoError(t, r.start())
			var calls []*call
			for r.n.Status().Level < feature.MaxLevel {
				require.Less(t, r.now, env.Instant(time.Minute))
				for _, stale := range []bool{false, true} {
					calls = append(calls,
						r.call(&kvpb.Request{Kind: kvpb.RequestKind_KEYSPACE_READ, Stale: stale}),
						r.call(&kvpb.Request{Kind: kvpb.RequestKind_READ, Stale: stale, Ops: []*kvpb.Op{op(kvpb.OpKind_GET_TTL, "k", "")}}))
				}
				r.now = r.now.Add(time.Millisecond)
				r.n.Tick()
				r.turn()
				r.run(env.Lane(random.IntN(int(env.NumLanes))))
			}
			r.settle()
			require.NotEmpty(t, calls)
			for _, c := range calls {
				require.Len(t, c.responses, 1)
				require.NotEqual(t, kvpb.Code_INVALID, c.code(), "seed %d: %v: %v", seed, c.req, c.responses)
			}
			r.cfg.Start = StartAsIs
		}
	}
}
