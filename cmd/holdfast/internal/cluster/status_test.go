package cluster

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// member has a fixed address, as the output is compared byte for byte. The low half of a replica id
// is the node, the high half the generation.
func member(node uint64, generation uint32, role kvpb.MemberRole) *kvpb.GroupMember {
	return &kvpb.GroupMember{
		Node: node, Generation: generation, Replica: uint64(generation)<<32 | node, Role: role,
		Address: "127.0.0.1:700" + string(rune('0'+node)),
	}
}

func up(node uint64, g *kvpb.GroupStatus) nodestatus.Report {
	return nodestatus.Report{Status: &kvpb.NodeStatus{
		Node: node, Cluster: 7, ClusterName: "mine", Groups: []*kvpb.GroupStatus{g},
	}}
}

func follower(node uint64) nodestatus.Report {
	return up(node, &kvpb.GroupStatus{Role: "follower", LeaderNode: 1, Replica: node})
}

// show is the table of the status of these nodes.
func show(t *testing.T, reports ...nodestatus.Report) string {
	leader, alive := elect(reports)
	require.NotNil(t, leader)
	var out strings.Builder
	require.NoError(t, describe(leader, alive).print(&out))
	return out.String()
}

// A settled cluster with priorities, a member that only the leader hears from, a failed one, and an
// unreachable one.
func TestStatusOfASettledCluster(t *testing.T) {
	first := member(1, 0, kvpb.MemberRole_VOTER)
	first.Priority = 10
	failed := follower(3)
	failed.Status.Failure = "writing the log: no space left on device"
	require.Equal(t, ""+
		"NODE  ADDRESS         ROLE     STATE      BEHIND  PRIORITY  NOTE\n"+
		"1     127.0.0.1:7001  voter    leads      0       10\n"+
		"2     127.0.0.1:7002  voter    up         1       0\n"+
		"3     127.0.0.1:7003  voter    failed     0       0         stopped serving: writing the log: no space left on device\n"+
		"4     127.0.0.1:7004  learner  no answer  ?       0\n"+
		"cluster mine, term 5, configuration 90 (settled)\n",
		show(t, up(1, &kvpb.GroupStatus{
			Role: "leader", Term: 5, LeaderNode: 1, Last: 100, Commit: 100, ConfigIndex: 90, Replica: 1,
			Configuration: []*kvpb.GroupMember{
				first, member(2, 0, kvpb.MemberRole_VOTER), member(3, 0, kvpb.MemberRole_VOTER), member(4, 1, kvpb.MemberRole_LEARNER),
			},
			Peers: []*kvpb.PeerProgress{
				{Node: 2, Replica: 2, Match: 99, SinceHeardMs: 20},
				{Node: 3, Replica: 3, Match: 100, SinceHeardMs: 20},
				{Node: 4, Replica: 1<<32 | 4, SinceHeardMs: 1 << 40},
			},
		}), failed))
}

// A node that needs a snapshot is being added.
func TestStatusWhileANodeIsAdded(t *testing.T) {
	added := member(4, 1, kvpb.MemberRole_LEARNER)
	added.Promote = true
	progress := &kvpb.PeerProgress{Node: 4, Replica: 1<<32 | 4, SinceHeardMs: 3, NeedsSnapshot: true}
	g := &kvpb.GroupStatus{
		Role: "leader", Term: 5, LeaderNode: 1, Last: 200_000, Commit: 200_000, ConfigIndex: 150_000, Replica: 1,
		Configuration: []*kvpb.GroupMember{member(1, 0, kvpb.MemberRole_VOTER), added},
		Peers:         []*kvpb.PeerProgress{progress},
	}
	const (
		head = "NODE  ADDRESS         ROLE                       STATE  BEHIND  PRIORITY  NOTE\n" +
			"1     127.0.0.1:7001  voter                      leads  0       0\n"
		tail = "cluster mine, term 5, configuration 150000 (settled)\n"
	)
	require.Equal(t, head+
		"4     127.0.0.1:7004  learner, becoming a voter  up     200000  0         needs a snapshot: the log is compacted\n"+tail,
		show(t, up(1, g)))
	g.Snapshots = []*kvpb.SnapshotProgress{{Peer: 4, Sending: true, Index: 190_000, Bytes: 12_345_678}, {Peer: 1, Index: 7}}
	require.Contains(t, show(t, up(1, g)), "receiving the snapshot of entry 190000: 12,345,678 bytes so far\n")
	g.Snapshots[0].Repeated = 2
	require.Contains(t, show(t, up(1, g)), "bytes so far (copy 3 in a row: ")
	g.Snapshots, progress.NeedsSnapshot = nil, false
	progress.Match, progress.CaughtUp = 199_999, true
	require.Contains(t, show(t, up(1, g)), "  up     1       0         has caught up\n")
	g.Commit = 149_999
	require.Contains(t, show(t, up(1, g)), "(changing)\n")
}

// A node that lost its log rejoins: first its old replica is a member, then it leaves in a joint
// phase, then the node is a learner of a new generation. A node that waits to be added and a
// removed one are shown as no members.
func TestStatusWhileANodeRejoins(t *testing.T) {
	rejoins := up(3, &kvpb.GroupStatus{Role: "follower"})
	rejoins.Status.Health, rejoins.Status.HealthReason = kvpb.Health_REJOINING, "the log is damaged; keep the directory"
	g := &kvpb.GroupStatus{
		Role: "leader", Term: 6, LeaderNode: 1, Last: 50, Commit: 50, ConfigIndex: 51, Replica: 1, Joint: true, TransferringTo: 2,
		Configuration: []*kvpb.GroupMember{
			member(1, 0, kvpb.MemberRole_VOTER), member(2, 0, kvpb.MemberRole_VOTER), member(3, 0, kvpb.MemberRole_OUTGOING),
		},
		Peers: []*kvpb.PeerProgress{{Node: 2, Replica: 2, Match: 50}, {Node: 3, Replica: 3, Match: 40, SinceHeardMs: 99_999}},
	}
	removed, waits := up(4, &kvpb.GroupStatus{Role: "follower", Removed: true, Replica: 4}), up(5, nil)
	waits.Status.Groups = nil
	stranger := up(6, nil)
	stranger.Status.Cluster = 8
	require.Equal(t, ""+
		"NODE  ADDRESS         ROLE            STATE  BEHIND  PRIORITY  NOTE\n"+
		"1     127.0.0.1:7001  voter           leads  0       0\n"+
		"2     127.0.0.1:7002  voter           up     0       0\n"+
		"3     127.0.0.1:7003  voter, leaving  up     10      0         lost its data, rejoining: the log is damaged\n"+
		"4     -               no member       up     -       -         was removed\n"+
		"5     -               no member       up     -       -         waiting to be added\n"+
		"cluster mine, term 6, configuration 51 (changing voters: decisions need majorities of both the old and the new ones; transferring leadership to node 2)\n",
		show(t, up(1, g), follower(2), rejoins, removed, waits, stranger))
	g.Configuration[2].ThenLearner = true
	require.Contains(t, show(t, up(1, g), rejoins), "  voter, becoming a learner  ")
	rejoins.Status.Health = kvpb.Health_DAMAGED
	require.Contains(t, show(t, up(1, g), rejoins), "  its data is damaged: the log is damaged\n")
	g.Joint, g.TransferringTo = false, 0
	g.Configuration[2] = member(3, 4, kvpb.MemberRole_LEARNER)
	g.Configuration[2].Promote = true
	rejoins.Status.Health = kvpb.Health_SOUND
	require.Contains(t, show(t, up(1, g), rejoins), "3     127.0.0.1:7003  learner, becoming a voter  up ")
}

// The command takes the leader of the highest term, and ends with 4 if there is none. One of the
// fake nodes wrongly believes that it leads.
func TestStatusAsksTheLeaderOfTheHighestTerm(t *testing.T) {
	c := newFakeCluster(t, 2)
	c.nodes[2].status = func() *kvpb.NodeStatus {
		return &kvpb.NodeStatus{Node: 2, Groups: []*kvpb.GroupStatus{{Role: "leader", Term: 2}}}
	}
	out, _ := c.succeed(c.addresses(2, 1), "json", "status")
	var m Members
	require.NoError(t, json.Unmarshal([]byte(out), &m))
	require.Equal(t, uint64(1), m.Leader)
	require.Equal(t, uint64(3), m.Term)
	code, out, _ := c.run(testContext(t), c.addresses(1), "status")
	require.Zero(t, code)
	require.Contains(t, out, "cluster mine, term 3")
	c.leader = 0
	c.fail(exit.NotApplied, "the cluster has no leader\nnext: ", c.addresses(1), "status")
	c.fail(exit.NotApplied, "no node answered", []string{testport.Address(t)}, "status")
}
