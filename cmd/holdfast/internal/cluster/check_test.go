package cluster

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// checked runs `check cluster`.
func checked(ctx context.Context, format style.Format, endpoints ...string) (code int, out string) {
	code, out, talk := testnode.Execute(ctx, "", []string{"--timeout", "1m"}, func(s *style.Streams) *cobra.Command {
		return CheckCommand(s, &format, endpoints)
	})
	return code, out + talk
}

// `check cluster` prints one line, and its exit code says whether the cluster is well, has
// problems, or cannot be asked.
func TestCheckOfAClusterIsOneLine(t *testing.T) {
	c := newFakeShards(t, 3)
	code, out := checked(testContext(t), style.Text, c.addresses(2)...)
	require.Zero(t, code, out)
	require.Equal(t, "OK: cluster mine: 3 up, 4 partitions\n", out)
	c.shards.unreachable = []uint64{2}
	code, out = checked(testContext(t), style.Text, c.addresses(1)...)
	require.Equal(t, exit.Violation, code)
	require.Regexp(t, `^PROBLEM: cluster mine: node 2 is unreachable.*; under-replicated: .*\n$`, out)
	code, out = checked(testContext(t), style.JSON, c.addresses(1)...)
	require.Equal(t, exit.Violation, code)
	var is condition
	require.NoError(t, json.Unmarshal([]byte(out), &is))
	require.Len(t, is.Problems, 2)

	code, out = checked(testContext(t), style.Text, testport.Address(t))
	require.Equal(t, exit.Undecided, code)
	require.Regexp(t, `^UNKNOWN: no answer from 127.0.0.1:\d+: .*refused\n$`, out)
}

// It knows unsharded clusters, too.
func TestCheckOfAnUnshardedCluster(t *testing.T) {
	c := newFakeCluster(t, 2)
	silent, role := uint64(0), "leader"
	c.nodes[1].status = func() *kvpb.NodeStatus {
		return &kvpb.NodeStatus{Node: 1, Cluster: 7, ClusterName: "mine", Groups: []*kvpb.GroupStatus{{
			Group: 1, Role: role, Term: 3, LeaderNode: 1, Commit: 5, Last: 5,
			Configuration: []*kvpb.GroupMember{{Node: 1, Replica: 1}, {Node: 2, Replica: 2}},
			Peers:         []*kvpb.PeerProgress{{Node: 2, Replica: 2, Match: 5, SinceHeardMs: silent}},
		}}}
	}
	code, out := checked(testContext(t), style.Text, c.addresses(1, 2)...)
	require.Zero(t, code, out)
	require.Equal(t, "OK: cluster mine: 2 members\n", out)
	silent = 9000
	code, out = checked(testContext(t), style.Text, c.addresses(1, 2)...)
	require.Equal(t, exit.Violation, code)
	require.Equal(t, "PROBLEM: cluster mine: node 2: unreachable\n", out)
	role = "follower"
	code, out = checked(testContext(t), style.Text, c.addresses(1)...)
	require.Equal(t, exit.Violation, code)
	require.Equal(t, "PROBLEM: cluster mine: the cluster has no leader\n", out)
}
