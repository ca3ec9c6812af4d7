package server

import (
	"context"
	"errors"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// The metrics of followers are what their leader hears from them. If the node does not answer,
// there are none.
func TestMetricsOfFollowersAreWhatTheirLeaderHears(t *testing.T) {
	peers := func(since, match uint64) []*kvpb.PeerProgress {
		return []*kvpb.PeerProgress{{Node: 2, SinceHeardMs: 10, Match: 50}, {Node: 3, SinceHeardMs: since, Match: match}}
	}
	status := &kvpb.NodeStatus{Groups: []*kvpb.GroupStatus{
		{Role: "leader", LeaderNode: 1, Commit: 50, Peers: peers(5000, 20)},
		{Role: "leader", LeaderNode: 1, Commit: 50, Peers: peers(5000, 40), Restoring: true},
		{Role: "follower", Commit: 90, Peers: peers(1, 1), Restoring: true},
	}, Level: 2, MaxLevel: 3}
	c := &followerCollector{status: func(context.Context) (*kvpb.NodeStatus, error) { return status, nil }}
	gather := func() map[string]float64 {
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(c)
		families, err := registry.Gather()
		require.NoError(t, err)
		got := map[string]float64{}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				name := f.GetName()
				for _, l := range m.GetLabel() {
					name += " " + l.GetValue()
				}
				got[name] = m.GetGauge().GetValue()
			}
		}
		return got
	}
	require.Equal(t, map[string]float64{
		"holdfast_groups_led": 2, "holdfast_groups_held": 3, "holdfast_groups_leaderless": 1, "holdfast_groups_restoring": 1, "holdfast_groups_stuck": 0,
		"holdfast_feature_level": 2, "holdfast_feature_level_supported": 3, "holdfast_follower_lag_entries 2": 0, "holdfast_follower_lag_entries 3": 30,
		"holdfast_follower_unreachable_replicas 2": 0, "holdfast_follower_unreachable_replicas 3": 2,
	}, gather())
	c.status = func(context.Context) (*kvpb.NodeStatus, error) { return nil, errors.New("stopped") }
	require.Empty(t, gather())
}
