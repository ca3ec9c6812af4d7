package node

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
)

// learn gives the node a newer table that also has nodes up to last, after applying change to it.
func (r *rig) learn(last uint64, change func(*placement.State)) {
	next := *r.n.Table()
	next.Nodes, next.Partitions = slices.Clone(next.Nodes), slices.Clone(next.Partitions)
	next.Version++
	next.Index, next.Cluster.Version = next.Version, next.Version
	for id := uint64(len(next.Nodes)) + 1; id <= last; id++ {
		next.Nodes = append(next.Nodes, placement.Node{ID: id, Address: "there", Store: 1000 + id, State: placement.Up, Weight: 100, Version: next.Version})
	}
	change(&next)
	require.NoError(r.t, next.Check())
	r.n.Receive(2, envelope.AppendReportResponse(nil, &envelope.ReportResponse{Table: placement.AppendTable(nil, &next)}))
	require.Equal(r.t, next.Version, r.n.Table().Version)
}

// metadataOn moves the metadata group of a table.
func metadataOn(nodes ...uint64) func(*placement.State) {
	return func(s *placement.State) {
		p := s.Partition(placement.MetaGroup)
		p.Replicas, p.Version = nodes, s.Version
		p.Epoch++
	}
}

// claimLeadership has a node report that it leads partition 1, as its only member.
func (r *rig) claimLeadership(node uint64) {
	id := uint64(raft.MakeReplicaID(node, 1))
	r.n.Receive(env.NodeID(node), envelope.AppendReport(nil, &envelope.Report{Body: placement.Report{Node: node, Store: 1000 + node, Address: "there", Replicas: []placement.ReplicaReport{{
		Group: 1, Replica: id, Term: 99, Epoch: 1, Generation: 1, Index: 999, Leader: true, Settled: true,
		Members: []placement.MemberReport{{Replica: id, Store: 1000 + node, Voter: true}},
	}}}}))
	r.pass(3 * time.Second)
}

// Goal: NODE-19, a node only obeys orders to destroy replicas from members of the metadata group in
// its newest table. Method: orders from an unknown node, from a node outside the metadata group,
// from a node that appoints itself in the same message, and from members before and after a move.
func TestOnlyMembersOfTheMetadataGroupDestroyReplicas(t *testing.T) {
	r := formed(t, 4)
	order := func(from env.NodeID, group raft.GroupID, table []byte) bool {
		r.n.Receive(from, envelope.AppendReportResponse(nil, &envelope.ReportResponse{
			Leader: from, Table: table, Gone: []placement.Gone{{Group: uint64(group), Replica: uint64(r.n.Replica(group).ID())}},
		}))
		r.settle()
		return r.n.Replica(group) == nil
	}
	require.False(t, order(9, 1, nil), "an unknown node")
	r.learn(3, metadataOn(1, 2))
	require.False(t, order(3, 1, nil), "a node of the cluster")
	require.True(t, order(2, 1, nil), "a member")
	next := *r.n.Table()
	next.Partitions = slices.Clone(next.Partitions)
	next.Version++
	next.Index, next.Cluster.Version = next.Version, next.Version
	metadataOn(1, 3)(&next)
	table := placement.AppendTable(nil, &next)
	require.False(t, order(3, 2, table), "the sender must not vouch for itself")
	require.Equal(t, next.Version, r.n.Table().Version)
	require.True(t, order(3, 2, table), "a new member repeats its order")
	require.False(t, order(2, 3, nil), "a former member")
}

// Goal: a node without a table destroys nothing, and learns from the driver whom to obey.
func TestNodeWithoutATableDestroysNothing(t *testing.T) {
	first := formed(t, 1)
	r := &rig{t: t, cfg: first.cfg, disk: netsim.NewDisk(1, netsim.DiskConfig{}), wall: 1000, number: 1}
	r.cfg.ID, r.cfg.Start, r.cfg.Join = 3, StartAsIs, true
	require.NoError(t, r.start())
	id := raft.MakeReplicaID(3, 2)
	r.hear(1, raft.Message{Type: raft.MsgHeartbeat, Group: 1, From: 1, To: id, Term: 2, Join: 56})
	order := func(table []byte) {
		r.n.Receive(1, envelope.AppendReportResponse(nil, &envelope.ReportResponse{
			Table: table, Gone: []placement.Gone{{Group: 1, Replica: uint64(id)}},
		}))
		r.settle()
	}
	order(nil)
	require.Nil(t, r.n.Table())
	require.NotNil(t, r.n.Replica(1))
	order(first.encodedTable())
	require.NotNil(t, r.n.Replica(1))
	require.Equal(t, first.n.Table().Version, r.n.Table().Version)
	order(nil)
	require.Nil(t, r.n.Replica(1))
}

// Goal: a node that was left over when a new cluster got the same name does not spread its
// old table.
func TestTablesOfAnotherClusterAreIgnored(t *testing.T) {
	r := formed(t, 1)
	is := r.n.Table()
	other := *is
	other.Version += 100
	other.Index, other.Cluster.Version = other.Version, other.Version
	other.Cluster.Seed++
	_, err := placement.DecodeTable(placement.AppendTable(nil, &other))
	require.NoError(t, err)
	r.n.Receive(2, envelope.AppendReportResponse(nil, &envelope.ReportResponse{Leader: 2, Table: placement.AppendTable(nil, &other)}))
	r.settle()
	require.Same(t, is, r.n.Table())
}

// Goal: a node that is not in the table cannot have a replica replaced by a new one.
func TestUnknownNodesReplaceNoReplicas(t *testing.T) {
	r := formed(t, 1)
	next := raft.MakeReplicaID(1, 1)
	replace := func() {
		r.hear(2, raft.Message{Type: raft.MsgHeartbeat, Group: 1, From: 2, To: next, Term: 9, Join: 55})
	}
	was := r.n.Replica(1)
	replace()
	require.Same(t, was, r.n.Replica(1))
	require.False(t, was.Stopped())
	r.learn(2, func(*placement.State) {})
	replace()
	replace() // the first one stopped the old replica
	require.Equal(t, next, r.n.Replica(1).ID())
}

// Goal: a node that is not in the table cannot make the driver believe that replicas are gone.
// Method: it claims to lead a partition that consists of itself, and then node 2 does.
func TestUnknownNodesLeadNoPartitions(t *testing.T) {
	r := formed(t, 1)
	r.claimLeadership(2)
	require.NotNil(t, r.n.Replica(1))
	r.learn(2, func(*placement.State) {})
	r.claimLeadership(2)
	require.Nil(t, r.n.Replica(1), "the driver obeys the leader")
}

// Goal: no message can declare the replica of a partition lost, since its leader follows the table.
func TestRejoinRequestsAreForTheMetadataGroup(t *testing.T) {
	r := formed(t, 1)
	for group, ok := range map[raft.GroupID]bool{1: false, placement.MetaGroup: true} {
		before := r.n.dropped
		r.n.Receive(2, envelope.AppendRejoin(nil, envelope.Rejoin{Group: group, Node: 2, Store: 7}))
		require.Equal(t, ok, r.n.dropped == before, "%d", group)
	}
}

// Goal: a node that missed the moves of the metadata group finds it again, although those that its
// table names do not know, and nobody sends a newer one. Method: no node responds; with and without
// a replica of the metadata group that remembers a leader.
func TestNodeWithAnOldTableAsksAllOthers(t *testing.T) {
	first := formed(t, 2)
	first.learn(6, func(s *placement.State) { s.Nodes[5].State = placement.Removed })
	for _, follows := range []bool{false, true} {
		r := first.newJoiner()
		r.n.Receive(1, envelope.AppendReportResponse(nil, &envelope.ReportResponse{Leader: 1, Address: "here", Table: first.encodedTable()}))
		for range 2 { // the first one creates the replica
			if follows {
				r.hear(1, raft.Message{
					Type: raft.MsgHeartbeat, Group: placement.MetaGroup, From: 1, To: raft.MakeReplicaID(3, 2), Term: 2, Join: 55,
				})
			}
		}
		meta := r.n.Replica(placement.MetaGroup)
		require.Equal(t, follows, meta != nil && meta.Raft().Leader() == 1)
		r.sent = nil
		r.pass(time.Minute)
		asked := map[env.NodeID]bool{}
		for _, e := range r.sent {
			if d, err := envelope.Decode(e.payload); err == nil && d.Kind == envelope.KindReport {
				asked[e.to] = true
			}
		}
		require.Equal(t, map[env.NodeID]bool{1: true, 2: true, 4: true, 5: true}, asked, "follows a Leader: %v", follows)
	}
}
