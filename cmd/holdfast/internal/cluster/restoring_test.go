package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// An unfinished restore is a problem in the summary and the console, but only if a leader reports
// it.
func TestAnUnfinishedRestoreIsAProblem(t *testing.T) {
	for role, want := range map[string]bool{"leader": true, "follower": false} {
		reports := []nodestatus.Report{{Status: &kvpb.NodeStatus{
			Node: 1, Sharded: true, TableVersion: 41, Groups: []*kvpb.GroupStatus{{Group: 1, Role: role, Restoring: true}},
		}}}
		p := placementOf(sample())
		p.assess(reports, nil)
		problems := overview(p, summarize(p, reports)).Problems
		require.Equal(t, want, problems[0].Text == unfinishedRestore, "%s: %v", role, problems)
	}
}

func TestAnUnfinishedRestoreOfAnUnshardedClusterIsAProblem(t *testing.T) {
	c := newFakeCluster(t, 1)
	c.nodes[1].status = func() *kvpb.NodeStatus {
		return &kvpb.NodeStatus{Node: 1, Cluster: 7, ClusterName: "mine", Groups: []*kvpb.GroupStatus{{
			Group: 1, Role: "leader", Term: 3, LeaderNode: 1, Restoring: true, Configuration: []*kvpb.GroupMember{{Node: 1, Replica: 1}},
		}}}
	}
	code, out := checked(testContext(t), style.Text, c.addresses(1)...)
	require.Equal(t, exit.Violation, code)
	require.Contains(t, out, unfinishedRestore)
	code, out, _ = c.run(testContext(t), c.addresses(1), "status", "--exit-code")
	require.Equal(t, exit.Unhealthy, code)
	require.Contains(t, out, unfinishedRestore)
}
