package health

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// HEALTH-7.
func TestDataIsOnlyDiscardedBesideASoundMajority(t *testing.T) {
	type status = *kvpb.NodeStatus
	has := func(kind Kind) func(status) {
		return func(s status) { s.Problems = []*kvpb.NodeProblem{kind.Problem("")} }
	}
	for name, x := range map[string]struct {
		nodes uint64
		// change is applied to the last node.
		change func(status)
		want   bool
	}{
		"three":                {3, func(status) {}, true},
		"one":                  {1, func(status) {}, false},
		"two":                  {2, func(status) {}, false},
		"one is slow":          {3, has(DiskSlow), true},
		"one is damaged":       {3, has(DiskDamaged), false},
		"one is full":          {3, has(DiskFull), false},
		"one has failed":       {3, func(s status) { s.Failure = "why" }, false},
		"one has lost data":    {3, func(s status) { s.Groups = nil }, false},
		"one is being rebuilt": {3, func(s status) { s.Groups[0].Replica = 9 }, false},
		"two of five":          {5, has(DiskDamaged), true},
	} {
		var all []status
		for id := uint64(1); id <= x.nodes; id++ {
			g := &kvpb.GroupStatus{Group: 1, Replica: id}
			for voter := uint64(1); voter <= x.nodes; voter++ {
				g.Voters = append(g.Voters, voter)
				g.Configuration = append(g.Configuration, &kvpb.GroupMember{Node: voter, Replica: voter, Role: kvpb.MemberRole_VOTER})
			}
			all = append(all, &kvpb.NodeStatus{Node: id, Groups: []*kvpb.GroupStatus{g}})
		}
		x.change(all[x.nodes-1])
		require.Equal(t, x.want, CanDiscard(all[0], append(all[1:], nil)), name)
	}
}
