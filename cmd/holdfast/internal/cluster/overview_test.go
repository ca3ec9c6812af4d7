package cluster

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// CLUS-8: the problems are those of `cluster status`, each with what to do.
func TestOverviewSaysHowToFixEachProblem(t *testing.T) {
	own := func(s *kvpb.NodeStatus) nodestatus.Report { return nodestatus.Report{Status: s} }
	sum := summarize(placementOf(sample()), []nodestatus.Report{
		own(&kvpb.NodeStatus{Node: 1, TableVersion: 41, Failure: "no space left on device"}),
		own(&kvpb.NodeStatus{Node: 2, TableVersion: 41, Health: kvpb.Health_REJOINING}), own(&kvpb.NodeStatus{Node: 3, TableVersion: 41, Health: kvpb.Health_DAMAGED}),
		own(&kvpb.NodeStatus{Node: 5, TableVersion: 41, Refused: "refused: it was removed"}), own(&kvpb.NodeStatus{Node: 8}),
	})
	o := overview(placementOf(sample()), sum)
	require.Len(t, o.Problems, 10)
	require.Equal(t, sum.Problems, texts(o.Problems))
	for _, x := range o.Problems {
		require.Regexp(t, "`holdfast [a-z]+", x.Text+x.Fix)
	}
	require.Empty(t, o.Health)
}

// Goal: the overview has what a page needs, in words. Method: a cluster with a silent, a dead and a
// removed node, and a partition in each state.
func TestOverviewHasNodesPartitionsAndMoves(t *testing.T) {
	p := placementOf(sample())
	o := overview(p, summarize(p, nil))
	require.Equal(t, "4 nodes, 4 partitions, 3 replicas each", o.Size)
	var nodes, groups []string
	for _, n := range o.Nodes {
		nodes = append(nodes, strings.Join([]string{n.State, string(n.Level), n.Held, n.Heard}, "/"))
	}
	for _, g := range o.Groups {
		groups = append(groups, strings.Join([]string{g.Name, g.Phase, string(g.Level)}, "/"))
	}
	require.Equal(t, []string{"up/ok/4/1s ago", "silent, draining/bad/2/4s ago", "dead/bad/3/6m40s ago", "up/ok/3/1s ago"}, nodes)
	require.Equal(t, []string{
		"1/ok/ok", "2/catching up/busy", "3/under-replicated/warning", "4/unavailable/bad", "metadata/waiting/busy",
	}, groups)
	require.Equal(t, 1, o.Leaderless)
	require.Equal(t, "1", o.UnderReplicated)
	require.Equal(t, "1 replica to create; 3.0 MiB of 2.5 GiB transferred; about 2m10s left", o.Moving)
	require.Equal(t, []MoveRow{{"2", "1 2 3", "1 3 5", "3.0 MiB of 2.5 GiB"}}, o.Moves)
}

// CLUS-6: without the driver, what only it knows is unknown.
func TestOverviewWithoutADriver(t *testing.T) {
	c := newFakeShards(t, 3)
	c.leader = 0
	o, err := (&Mover{Endpoints: c.addresses(2)}).Overview(t.Context())
	require.NoError(t, err)
	require.Equal(t, noDriver, o.Problems[0].Text)
	require.Equal(t, unknown, o.Moving)
	require.Equal(t, unknown, o.UnderReplicated)
	for _, n := range o.Nodes {
		require.Equal(t, []string{unknown, unknown}, []string{n.Held, n.Heard})
	}
	require.Equal(t, unknown, o.Groups[0].Phase)
	text, err := json.Marshal(overview(&Placement{}, summarize(&Placement{}, nil)))
	require.NoError(t, err)
	require.NotContains(t, string(text), "null", "a page goes through all lists")
}
