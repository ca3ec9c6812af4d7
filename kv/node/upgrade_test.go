package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// An upgrade is not done while the nodes report different levels, since the lower report may be out
// of date. It is done when the replicas of all nodes have the highest level.
func TestUpgradeIsOnlyDoneAtTheHighestLevel(t *testing.T) {
	const old, current = feature.LevelFirst, feature.MaxLevel
	r := newRig(t, 2).lead()
	upgrade := func(peer readiness) (resp *kvpb.UpgradeResponse) {
		peer.store = r.n.Replica(TheGroup).Raft().Configuration().Members[1].Store
		r.n.Receive(2, appendReadiness(nil, peer))
		r.n.Upgrade(&kvpb.UpgradeRequest{}, func(got *kvpb.UpgradeResponse) { resp = got })
		r.settle()
		r.answerPeers()
		require.Equal(t, kvpb.Code_OK, resp.Code, resp.Message)
		require.EqualValues(t, current, resp.Target)
		return resp
	}
	require.False(t, upgrade(readiness{supported: current, accepted: old, lowest: old}).Done, "the leader is the old node")

	r.cfg.Limits.MaxLevel, r.cfg.Start = current, StartAsIs
	require.NoError(t, r.start())
	r.lead()
	resp := upgrade(readiness{supported: old, accepted: old, lowest: old})
	require.False(t, resp.Done)
	require.Contains(t, resp.Message, "waiting for node 2")
	for range 3 {
		require.False(t, upgrade(readiness{supported: current, accepted: current, lowest: old}).Done)
	}
	require.EqualValues(t, current, r.n.Status().Level)
	require.True(t, upgrade(readiness{supported: current, accepted: current, lowest: current}).Done)
}
