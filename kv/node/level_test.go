package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Goal: an unsharded cluster with a feature level only admits nodes that are ready for it.
func TestOnlyReadyNodesAreAdded(t *testing.T) {
	r := newRig(t, 1)
	r.cfg.Limits.MaxLevel = feature.MaxLevel
	require.NoError(t, r.start())
	r.lead()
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
	ready := readiness{store: 22, supported: feature.MaxLevel, accepted: feature.LevelFirst}
	for _, wrong := range []readiness{{}, ready, {store: 23, supported: feature.MaxLevel, accepted: feature.MaxLevel}} {
		r.n.Receive(2, appendReadiness(nil, wrong))
		resp := add()
		require.Equal(t, kvpb.Code_OVERLOADED, resp.Code)
		require.Contains(t, resp.Message, "has not confirmed")
		require.Len(t, r.n.Replica(TheGroup).Raft().Configuration().Members, 1)
	}
	ready.accepted = feature.MaxLevel
	r.n.Receive(2, appendReadiness(nil, ready))
	require.Equal(t, kvpb.Code_OK, add().Code)
	require.Len(t, r.n.Replica(TheGroup).Raft().Configuration().Members, 2)
}
