package node

import (
	"testing"

	"github.com/stretchr/testify/require"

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
// may be outdated. Only a leader does.
func TestFollowerLeavesRejectionsForTheLevelToTheLeader(t *testing.T) {
	read := func() *kvpb.Request { return &kvpb.Request{Kind: kvpb.RequestKind_KEYSPACE_READ, Stale: true} }
	newRig(t, 3).expect(kvpb.Code_NOT_LEADER, read())
	resp := leaderAt(t, feature.LevelKeyspaces-1).expect(kvpb.Code_INVALID, read())
	require.Equal(t, kvpb.Reason_FEATURE_LEVEL_TOO_LOW, resp.Reason)
}
