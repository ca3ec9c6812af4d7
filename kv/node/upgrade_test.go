package node

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
)

// An upgrade is not done while the nodes report different levels, since the lower report may be out
// of date. It is done when the replicas of all nodes have the highest level.
func TestUpgradeIsOnlyDoneAtTheHighestLevel(t *testing.T) {
	const old, current = feature.LevelFirst, feature.MaxLevel
	r := newRig(t, 2).lead()
	r.call(putting("k", "v")) // An unwritten cluster would count as new.
	r.settle()
	r.acceptAll()
	upgrade := func(peer envelope.Readiness) (resp *kvpb.UpgradeResponse) {
		peer.Store = r.n.Replica(TheGroup).Raft().Configuration().Members[1].Store
		r.n.Receive(2, envelope.AppendReadiness(nil, peer))
		r.n.Upgrade(&kvpb.UpgradeRequest{}, func(got *kvpb.UpgradeResponse) { resp = got })
		r.settle()
		r.acceptAll()
		require.Equal(t, kvpb.Code_OK, resp.Code, resp.Message)
		require.EqualValues(t, current, resp.Target)
		return resp
	}
	require.False(t, upgrade(envelope.Readiness{Supported: current, Accepted: old, Lowest: old}).Done, "the leader is the old node")

	r.cfg.Limits.MaxLevel, r.cfg.Start = current, StartAsIs
	require.NoError(t, r.start())
	r.lead()
	resp := upgrade(envelope.Readiness{Supported: old, Accepted: old, Lowest: old})
	require.False(t, resp.Done)
	require.Contains(t, resp.Message, "waiting for node 2")
	for range 3 {
		require.False(t, upgrade(envelope.Readiness{Supported: current, Accepted: current, Lowest: old}).Done)
	}
	require.EqualValues(t, current, r.n.Status().Level)
	require.True(t, upgrade(envelope.Readiness{Supported: current, Accepted: current, Lowest: current}).Done)
}
