package backup

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// An unfinished restore is recognized during an election too, but a leader's report takes
// precedence over that of a follower, which may lag.
func TestAnUnfinishedRestoreIsRecognizedWithoutALeader(t *testing.T) {
	lagging := &kvpb.GroupStatus{Role: "follower", RestoreId: 7, Restoring: true}
	finished := &kvpb.GroupStatus{Role: "leader", RestoreId: 7}
	unfinished := &kvpb.GroupStatus{Role: "leader", RestoreId: 7, Restoring: true}
	for i, c := range []struct {
		groups    []*kvpb.GroupStatus
		restoring bool
	}{
		{[]*kvpb.GroupStatus{lagging}, true},
		{[]*kvpb.GroupStatus{lagging, finished}, false},
		{[]*kvpb.GroupStatus{finished, lagging}, false},
		{[]*kvpb.GroupStatus{unfinished, finished}, true},
	} {
		status, _ := statusOf([]nodestatus.Report{{Status: &kvpb.NodeStatus{Groups: c.groups}}})
		require.EqualValues(t, 7, status.origin, i)
		require.Equal(t, c.restoring, status.restoring, i)
	}
}
