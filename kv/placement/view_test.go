package placement

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/raft"
)

// Goal: PLACE-7, a replica is gone only if a settled configuration of its generation or a later one
// lacks it.
func TestOnlySettledConfigurationsMakeReplicasGone(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3, 4)
	r.holds(3, 1, 0, 10)
	r.holds(4, 1, 2, 10)
	r.report(3, 4)
	require.Empty(t, r.d.Gone(3, 300), "no leader")

	r.leads(1, 1, 2, 1, voters(1, 2, 3))
	r.report(1)
	require.Empty(t, r.d.Gone(3, 300), "it is a member")
	require.Empty(t, r.d.Gone(4, 400), "generation 2 is still to come")

	x := r.leads(1, 1, 2, 2, append(voters(1, 2), voter(4, 1)))
	x.Settled = false
	r.report(1)
	require.Empty(t, r.d.Gone(3, 300), "the configuration may be undone")
	x.Settled = true
	r.report(1)
	want := []Gone{{Group: 1, Replica: 3}}
	require.Equal(t, want, r.d.Gone(3, 300))
	require.Empty(t, r.d.Gone(4, 400), "generation 2 is still to come")
	require.Empty(t, r.d.Gone(3, 301), "another log did not report it")

	r.leads(2, 1, 3, 2, append(voters(1, 2), voter(4, 1))).Settled = false
	r.report(2)
	require.Equal(t, want, r.d.Gone(3, 300), "what was settled stays so under the next leader")

	r.leads(2, 1, 3, 2, append(voters(1, 2), voter(4, 3)))
	r.report(2)
	require.Equal(t, []Gone{{Group: 1, Replica: uint64(raft.MakeReplicaID(4, 2))}}, r.d.Gone(4, 400))
}

// Goal: old reports do not restore an old leader, and a leader that stepped down or was destroyed
// no longer counts.
func TestNewestLeaderCounts(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3)
	r.leads(1, 1, 2, 1, voters(1, 2, 3))
	r.report(1)
	require.Equal(t, []LeaderHint{{Group: 1, Node: 1, Term: 2}}, r.d.Leaders())
	r.leads(2, 1, 4, 1, voters(1, 2, 3))
	r.report(2)
	require.Equal(t, []LeaderHint{{Group: 1, Node: 2, Term: 4}}, r.d.Leaders())
	r.report(1)
	require.Equal(t, []LeaderHint{{Group: 1, Node: 2, Term: 4}}, r.d.Leaders(), "node 1 led before")

	r.says[2][0].Leader, r.says[2][0].Members, r.says[2][0].Term = false, nil, 3
	r.report(2)
	require.Len(t, r.d.Leaders(), 1, "that was before it led")
	r.says[2][0].Term = 4
	r.report(2)
	require.Empty(t, r.d.Leaders())

	r.leads(2, 1, 5, 1, voters(1, 2, 3))
	r.report(2)
	require.Len(t, r.d.Leaders(), 1)
	r.says[2] = nil
	r.d.HandleReport(r.now, Report{Node: 2, Store: 999})
	require.Len(t, r.d.Leaders(), 1, "another process under the same id")
	r.report(2)
	require.Empty(t, r.d.Leaders())
}

// Goal: evidence is what reports prove: where a node is a member, what is unknown, and which groups
// need it.
func TestEvidenceIsWhatReportsProve(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 2, Replicas: 3}, 1, 2, 3, 4)
	r.put(1, 1, 1, 2, 3)
	r.put(2, 1, 1, 2, 4)
	r.report(1, 2, 3, 4)
	about := func(id uint64) Evidence { return r.d.Evidence(r.now, r.state(), id) }
	require.Equal(t, Evidence{Answers: true, Unknown: []uint64{1, 2, MetaGroup}}, about(3))

	r.leads(1, 1, 2, 1, voters(1, 2, 3))
	r.leads(1, 2, 2, 1, voters(1, 2, 4))
	r.leads(1, MetaGroup, 2, 1, voters(1, 2, 3))
	r.report(1)
	require.Equal(t, Evidence{Answers: true, Member: []uint64{1, MetaGroup}}, about(3))
	require.Equal(t, Evidence{Answers: true, Member: []uint64{2}}, about(4))
	r.leads(1, 1, 2, 1, voters(1, 2, 3)).Settled = false
	r.report(1)
	require.Equal(t, Evidence{Answers: true, Member: []uint64{2}, Unknown: []uint64{1}}, about(4))

	r.after(4 * time.Second)
	r.report(1, 3)
	require.Equal(t, []uint64{1, 2, MetaGroup}, about(1).Needed, "2 and 4 are silent")
	require.Equal(t, []uint64{1, MetaGroup}, about(3).Needed)
	require.False(t, about(2).Answers)
	require.Equal(t, []uint64{2}, about(2).Needed, "1 and 3 are a majority of the others")
	r.pass(6, 1)
	require.True(t, about(2).Dead)
	require.False(t, about(1).Dead)
}

// Goal: a voter in a lost store does not count for a majority. Method: a node that rejoined, before
// it was replaced.
func TestLostLogsAreNoMajority(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3)
	r.put(1, 1, 1, 2, 3)
	r.leads(1, 1, 2, 1, voters(1, 2, 3))
	r.report(1, 2, 3)
	require.Empty(t, r.d.Evidence(r.now, r.state(), 3).Needed)
	r.after(4 * time.Second)
	r.do(Join(r.state(), withStore(2, 201), true, r.d.Evidence(r.now, r.state(), 2)))
	r.report(1, 3)
	r.d.HandleReport(r.now, Report{Node: 2, Store: 201})
	require.True(t, r.d.Evidence(r.now, r.state(), 2).Answers)
	require.Equal(t, []uint64{1}, r.d.Evidence(r.now, r.state(), 3).Needed)
}

// Goal: a report from before a change of the table proves nothing about the present members.
func TestEvidenceIsOfThePresentEpoch(t *testing.T) {
	r := newRig(t, Cluster{Partitions: 1, Replicas: 3}, 1, 2, 3, 4)
	r.put(1, 1, 1, 3, 4)
	r.leads(1, 1, 2, 1, voters(1, 3, 4))
	r.leads(1, MetaGroup, 2, 1, voters(1, 2, 3))
	r.report(1, 2, 3, 4)
	about := func(id uint64) Evidence { return r.d.Evidence(r.now, r.state(), id) }
	require.Empty(t, about(2).Unknown)
	r.put(1, 2, 1, 2, 4)
	r.put(1, 3, 1, 3, 4)
	require.Equal(t, []uint64{1}, about(2).Unknown)
	r.leads(1, 1, 2, 3, voters(1, 3, 4))
	r.report(1)
	require.Empty(t, about(2).Unknown)

	r.pass(4, 1, 3, 4)
	require.NotContains(t, about(3).Needed, uint64(1))
	r.put(1, 4, 2, 3)
	require.Contains(t, about(3).Needed, uint64(1), "its target is 2 and 3, and 2 is silent")
}
