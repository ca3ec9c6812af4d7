package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	memberNode  env.NodeID = 2
	removedNode env.NodeID = 3
	unknownNode env.NodeID = 9
)

// withRemovedNode is node 1 of a cluster that has users, a second member and a removed node.
func withRemovedNode(t *testing.T) *rig {
	r := formed(t, 1)
	r.learn(3, func(s *placement.State) {
		s.Nodes[2].State = placement.Removed
		s.UsersVersion, s.Users = s.Version, &users.List{Key: strings.Repeat("k", users.KeyBytes), Restricted: true, Users: []users.User{
			{Role: users.RoleOperator, Name: "gone", Revoked: true},
			{
				Role: users.RoleUser, Name: "app", Grants: users.Everything(),
				Tokens: []string{strings.Repeat("t", users.TokenBytes)}, Password: strings.Repeat("p", users.PasswordBytes),
			},
		}}
	})
	r.settle()
	return r
}

// tableSentTo has a node report, and returns the table in the response.
func (r *rig) tableSentTo(id env.NodeID) []byte {
	r.sent = nil
	r.n.Receive(id, envelope.AppendReport(nil, &envelope.Report{Body: placement.Report{Node: uint64(id), Store: 1000 + uint64(id), Address: "there"}}))
	d, err := envelope.Decode(r.sent[len(r.sent)-1].payload)
	require.NoError(r.t, err)
	require.EqualValues(r.t, envelope.KindReportResponse, d.Kind)
	return d.Response.Table
}

// Goal: NODE-30, only members get the secrets in the table, and a removed node still learns of its
// removal.
func TestOnlyMembersGetTheUsers(t *testing.T) {
	r := withRemovedNode(t)
	require.Equal(t, r.encodedTable(), r.tableSentTo(memberNode))
	require.Empty(t, r.tableSentTo(unknownNode))
	encoded := r.tableSentTo(removedNode)
	for _, secret := range []string{"kkkk", "tttt", "pppp", "app"} {
		require.NotContains(t, string(encoded), secret)
	}
	table, err := placement.DecodeTable(encoded)
	require.NoError(t, err)
	require.Equal(t, placement.Removed, table.Node(uint64(removedNode)).State)
	require.True(t, table.Users.Restricted, "users have no access to what is left on it")
	require.True(t, table.Users.Find(users.RoleOperator, "gone").Revoked)

	// A member that has not heard of the removal does not take that table for the real one.
	behind := formed(t, 1)
	before := behind.n.Table()
	behind.n.Receive(removedNode, envelope.AppendReportResponse(nil, &envelope.ReportResponse{Table: encoded}))
	require.Same(t, before, behind.n.Table())
}

// Goal: NODE-30, messages of a removed node have no effect. Method: each payload is accepted from a
// member, so it is the sender that makes the difference.
func TestMessagesOfRemovedNodesAreDropped(t *testing.T) {
	finished := envelope.AppendTxn(nil, []byte{4, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0})
	payloads := func(from env.NodeID) map[string][]byte {
		id := raft.MakeReplicaID(uint64(from), 0)
		return map[string][]byte{
			"raft":         envelope.AppendRaft(nil, &raft.Message{Type: raft.MsgHeartbeat, Group: 1, From: id, To: 1, Term: 99}),
			"hash":         envelope.AppendHash(nil, envelope.StateHash{Group: 1, From: id, Index: 1}),
			"rejoin":       envelope.AppendRejoin(nil, envelope.Rejoin{Group: placement.MetaGroup, Node: from, Store: 7}),
			"transfer":     envelope.AppendAck(nil, &transfer.Ack{Group: 1, From: id, To: 1, Identity: transfer.Identity{Index: 9}, Try: 1, Status: transfer.Rejected, Reason: 1}),
			"alive":        envelope.AppendAlive(nil, 1),
			"response":     envelope.AppendReportResponse(nil, &envelope.ReportResponse{Leader: from}),
			"level":        envelope.AppendLevelRequest(nil, 0),
			"txn":          finished,
			"check":        envelope.AppendLeaderChecks(nil, envelope.KindLeaderCheck, nil),
			"confirmation": envelope.AppendLeaderChecks(nil, envelope.KindLeaderCheckResponse, nil),
		}
	}
	r := withRemovedNode(t)
	dropped := func(from env.NodeID, payload []byte) bool {
		before := r.n.dropped
		r.n.Receive(from, payload)
		return r.n.dropped > before
	}
	r.sent = nil
	for kind, payload := range payloads(removedNode) {
		require.True(t, dropped(removedNode, payload), kind)
	}
	require.Empty(t, r.sent)
	require.Equal(t, raft.Leader, r.n.Replica(1).Raft().Role())
	require.True(t, dropped(unknownNode, finished))
	for kind, payload := range payloads(memberNode) {
		require.False(t, dropped(memberNode, payload), kind)
	}
}

// Goal: NODE-30, a removed node gets neither log entries nor snapshots, also while a configuration
// still has its replica.
func TestRemovedNodesGetNoData(t *testing.T) {
	r := withRemovedNode(t)
	for to, want := range map[env.NodeID]int{memberNode: 2, removedNode: 0} {
		r.sent = nil
		id := raft.MakeReplicaID(uint64(to), 1)
		r.n.sender.Send(&raft.Message{Type: raft.MsgAppend, Group: 1, From: 1, To: id, Term: 1})
		r.n.sender.SendChunk(&transfer.Chunk{Kind: transfer.Data, Group: 1, From: 1, To: id, Mark: raft.Mark{Index: 9}, Try: 1, Data: []byte("d")})
		require.Len(t, r.sent, want)
	}
}

// Goal: NODE-30, a removed node cannot make the driver believe that replicas are gone. Method: it
// claims to lead a partition that consists of itself.
func TestRemovedNodesLeadNoPartitions(t *testing.T) {
	r := withRemovedNode(t)
	r.claimLeadership(uint64(removedNode))
	require.NotNil(t, r.n.Replica(1))
	require.False(t, slices.ContainsFunc(r.n.Driver().Leaders(), func(l placement.LeaderHint) bool { return l.Node == uint64(removedNode) }))
}
