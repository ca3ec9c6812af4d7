package node

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// Goal: NODE-21, a node is ready when it has applied what its leader had committed after the start.
// Method: a restarted follower hears of its leader, and of an old commit index; then the leader
// responds, and at last the entries come.
func TestAFollowerIsReadyWhenItHasWhatItsLeaderCommitted(t *testing.T) {
	r := newRig(t, 3)
	r.turn()
	require.Equal(t, "1 replica has not caught up; partition 1 has no leader", r.n.WaitsFor())
	beat := raft.Message{Type: raft.MsgHeartbeat, Group: TheGroup, From: 3, To: 1, Term: 2, Commit: 1}
	r.hear(3, beat)
	require.Equal(t, "1 replica has not caught up", r.n.WaitsFor())
	r.settle()
	var asked raft.Message
	for _, e := range r.sent {
		if m, ok := envelope.PeekRaft(e.payload); ok && m.Type == raft.MsgReadIndex {
			asked = m
		}
	}
	require.NotZero(t, asked.Round)
	r.hear(3, raft.Message{Type: raft.MsgReadIndexResp, Group: TheGroup, From: 3, To: 1, Term: 2, LogIndex: 2, Round: asked.Round})
	require.Equal(t, "1 replica has not caught up", r.n.WaitsFor())
	r.hear(3, raft.Message{
		Type: raft.MsgAppend, Group: TheGroup, From: 3, To: 1, Term: 2, LogIndex: 1, LogTerm: 1, Commit: 2,
		Entries: []raft.Entry{{Index: 2, Term: 2, Kind: raft.EntryNoOp}},
	})
	require.Empty(t, r.n.WaitsFor())
	r.n.Stop()
	require.Empty(t, r.n.WaitsFor(), "reporting the stop is left to the server")
}

// Goal: a node that joins is ready once the cluster has admitted it, and not later because it gets
// replicas. One that lost its data, or missed part of a move, waits for the replicas that the table
// assigns to it, unless that changes.
func TestANodeWaitsForTheReplicasThatItShouldHave(t *testing.T) {
	first := formed(t, 2)
	require.Empty(t, func() string {
		first.n.WaitsFor()
		first.settle()
		first.pass(time.Second)
		return first.n.WaitsFor()
	}())
	for _, targets := range []int{0, 1, 2} {
		r := first.newJoiner()
		r.turn()
		require.Equal(t, "no response yet from the leader of the metadata group", r.n.WaitsFor())
		r.n.Receive(1, envelope.AppendReportResponse(nil, &envelope.ReportResponse{Leader: 1, Address: "here", Rejection: "wrong store"}))
		require.Equal(t, "the cluster rejects the node: wrong store", r.n.WaitsFor())

		table := *first.n.Table()
		sendTable := func(state placement.NodeState, partitions, targets int) {
			table.Version++
			table.Nodes = append(slices.Clone(first.n.Table().Nodes), placement.Node{ID: 3, Store: 55, State: state, Weight: 100, Version: table.Version, Address: "there"})
			table.Nodes[0].Store = 54 // all rigs have the same one
			table.Partitions = slices.Clone(first.n.Table().Partitions)[2-partitions:]
			for i := range targets {
				table.Partitions[i].Replicas = []uint64{1, 3}
			}
			encoded := placement.AppendTable(nil, &table)
			_, err := placement.DecodeTable(encoded)
			require.NoError(t, err)
			r.n.Receive(1, envelope.AppendReportResponse(nil, &envelope.ReportResponse{Leader: 1, Address: "here", Table: encoded}))
		}
		sendTable(placement.Up, 1, 0)
		require.Equal(t, "the cluster is creating its partitions", r.n.WaitsFor())
		sendTable(placement.Removed, 2, 0)
		require.Equal(t, "the node was removed from the cluster", r.n.WaitsFor())
		sendTable(placement.Up, 2, targets)
		require.Equal(t, []string{"", "1 replica has not caught up", "2 replicas have not caught up"}[targets], r.n.WaitsFor())
		sendTable(placement.Up, 2, 0)
		require.Empty(t, r.n.WaitsFor())
		sendTable(placement.Up, 2, 2)
		require.Empty(t, r.n.WaitsFor(), "it was ready")
	}
}
