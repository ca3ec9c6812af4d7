package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/store"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// A leader with an older version reports an upgrade as done at its own level. That is not believed
// while another node supports a higher one, or if no node could be asked.
func TestUpgradeIsNotDoneBelowTheLevelOfANode(t *testing.T) {
	old := store.NodeReport{Status: &kvpb.NodeStatus{Node: 1, MaxLevel: 6}}
	upgraded := store.NodeReport{Status: &kvpb.NodeStatus{Node: 2, MaxLevel: 7}}
	removed := store.NodeReport{Status: &kvpb.NodeStatus{Node: 3, MaxLevel: 7, Refused: "removed"}}
	require.Contains(t, aboveLevel([]store.NodeReport{old, upgraded}, 6), "feature level 7, as node 2")
	require.NotEmpty(t, aboveLevel([]store.NodeReport{{}}, 6))
	require.Empty(t, aboveLevel([]store.NodeReport{old, removed, {}}, 6))
	require.Empty(t, aboveLevel([]store.NodeReport{upgraded}, 7))
}
