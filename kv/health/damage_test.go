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
		// want is a part of the objection, or "".
		want string
	}{
		"three":                {3, func(status) {}, ""},
		"one":                  {1, func(status) {}, "has 1 of the 3 replicas"},
		"two":                  {2, func(status) {}, "has 2 of the 3 replicas"},
		"one is slow":          {3, has(DiskSlow), ""},
		"one is damaged":       {3, has(DiskDamaged), "node 3 is damaged too"},
		"one is full":          {3, has(DiskFull), "node 3 is full"},
		"one is stalled":       {3, has(DiskStalled), "node 3 is stalled"},
		"one has failed":       {3, func(s status) { s.Failure = "why" }, "node 3 is down"},
		"one is silent":        {3, func(s status) { s.Node = 0 }, "node 3 is down"},
		"one cannot verify":    {3, func(s status) { s.Scrub = nil }, "upgrade it"},
		"one has lost data":    {3, func(s status) { s.Groups = nil }, "has not caught up"},
		"one is being rebuilt": {3, func(s status) { s.Groups[0].Replica = 9 }, "has not caught up"},
		"one lags":             {3, func(s status) { s.Groups[0].Applied-- }, "has not caught up"},
		"two of five":          {5, has(DiskDamaged), ""},
	} {
		var all []status
		for id := uint64(1); id <= x.nodes; id++ {
			g := &kvpb.GroupStatus{Group: 1, Replica: id, Commit: 7, Applied: 7}
			for voter := uint64(1); voter <= x.nodes; voter++ {
				g.Voters = append(g.Voters, voter)
				g.Configuration = append(g.Configuration, &kvpb.GroupMember{Node: voter, Replica: voter, Role: kvpb.MemberRole_VOTER})
			}
			all = append(all, &kvpb.NodeStatus{Node: id, Scrub: &kvpb.ScrubStatus{}, Groups: []*kvpb.GroupStatus{g}})
		}
		x.change(all[x.nodes-1])
		why := WhyKeep(1, all[0].Groups, append(all[1:], nil))
		require.Contains(t, why, x.want, name)
		require.Equal(t, x.want == "", why == "", name)
	}
}

func TestANodeWithoutALogNeedsToSeeAllGroups(t *testing.T) {
	group := func(id, commit uint64) *kvpb.GroupStatus {
		return &kvpb.GroupStatus{Group: id, Commit: commit, Voters: []uint64{1}}
	}
	first := &kvpb.NodeStatus{GroupCount: 3, Groups: []*kvpb.GroupStatus{group(1, 5), group(2, 9)}}
	second := &kvpb.NodeStatus{Groups: []*kvpb.GroupStatus{group(1, 6), group(2, 8), group(3, 1)}}
	_, complete := GroupsSeenBy([]*kvpb.NodeStatus{nil})
	require.False(t, complete)
	_, complete = GroupsSeenBy([]*kvpb.NodeStatus{first, nil})
	require.False(t, complete)
	groups, complete := GroupsSeenBy([]*kvpb.NodeStatus{first, second})
	require.True(t, complete)
	require.Equal(t, []*kvpb.GroupStatus{second.Groups[0], first.Groups[1], second.Groups[2]}, groups)
}
