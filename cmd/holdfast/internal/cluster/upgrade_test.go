package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// A leader with an older version reports an upgrade as done at its own level. That is not believed
// while another node supports a higher one, or if no node could be asked.
func TestUpgradeIsNotDoneBelowTheLevelOfANode(t *testing.T) {
	old := nodestatus.Report{Status: &kvpb.NodeStatus{Node: 1, MaxLevel: 6}}
	upgraded := nodestatus.Report{Status: &kvpb.NodeStatus{Node: 2, MaxLevel: 7}}
	removed := nodestatus.Report{Status: &kvpb.NodeStatus{Node: 3, MaxLevel: 7, Refused: "removed"}}
	require.Contains(t, aboveLevel([]nodestatus.Report{old, upgraded}, 6), "feature level 7, as node 2")
	require.NotEmpty(t, aboveLevel([]nodestatus.Report{{}}, 6))
	require.Empty(t, aboveLevel([]nodestatus.Report{old, removed, {}}, 6))
	require.Empty(t, aboveLevel([]nodestatus.Report{upgraded}, 7))
}
