package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

func TestMessagesNameReplicasAndGroups(t *testing.T) {
	later := raft.MakeReplicaID(2, 1)
	bad := verdict.Violationf("rules", "vote", "in group %d, replica 1 refuses %d {Vote:%d} after 5000000000 ns", uint64(placement.MetaGroup), later, raft.MakeReplicaID(3, 12))
	v := Judge(verdict.Case{Violations: []verdict.Violation{*bad.On(placement.MetaGroup, uint64(later))}})
	const message = "in the metadata group, replica 1 refuses 2.1 {Vote:3.12} after 5000000000 ns"
	require.Equal(t, message, v.Violations[0].Message)
	require.Equal(t, []string{"rules group=metadata node=2: " + message}, v.Reasons)
}
