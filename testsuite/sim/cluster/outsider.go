package cluster

import (
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// head is how far the terms, generations and table of an outsider are ahead of the cluster's.
const head = 1000

// Intrude passes a running node, as one of its inputs, the messages of outsiders: of a node that is
// left over from a former cluster with the same name, and of each node that the receiver's table
// lists as removed. A node without a table cannot tell outsiders from members, so it gets nothing.
// done is called if the messages were delivered.
func (c *Cluster) Intrude(number int, done func()) {
	c.inject(number, func(m *Member) {
		t := m.Table()
		if t == nil {
			return
		}
		o := outsider{id: env.NodeID(c.Size() + 1), receiver: m}
		o.send(o.report())
		o.send(o.foreignTable())
		o.recruit()
		for i := range t.Nodes {
			if n := &t.Nodes[i]; n.State == placement.Removed && n.ID != uint64(number) {
				o.id = env.NodeID(n.ID)
				o.send(o.report())
				o.send(envelope.AppendLevelRequest(nil, feature.MaxLevel))
				o.recruit()
				o.campaign()
			}
		}
		done()
	})
}

// outsider is a node that believes that it leads every group.
type outsider struct {
	id       env.NodeID
	receiver *Member
}

func (o *outsider) send(payload []byte) { o.receiver.receiveFromNode(o.id, payload) }

func (o *outsider) replica() raft.ReplicaID { return raft.MakeReplicaID(uint64(o.id), head) }

// report claims that the outsider is the only member of each group, and that it has no table.
func (o *outsider) report() []byte {
	body := placement.Report{Node: uint64(o.id), Store: head + 2*uint64(o.id), Address: Address(int(o.id))}
	for _, p := range o.receiver.Table().Partitions {
		body.Replicas = append(body.Replicas, placement.ReplicaReport{
			Group: p.Group, Replica: uint64(o.replica()), Term: head, Epoch: p.Epoch, Generation: head, Leader: true, Settled: true,
			Members: []placement.MemberReport{{Replica: uint64(o.replica()), Voter: true, CaughtUp: true}},
		})
	}
	return envelope.AppendReport(nil, &envelope.Report{Body: body})
}

// foreignTable returns a response with a much newer table of a cluster that has another ID.
func (o *outsider) foreignTable() []byte {
	t := *o.receiver.Table()
	t.Version += head
	t.Cluster.Seed, t.Cluster.Recovered = t.Cluster.ID()+1, 0
	return envelope.AppendReportResponse(nil, &envelope.ReportResponse{Table: placement.AppendTable(nil, &t)})
}

// recruit addresses a new learner of each group in the receiver's store.
func (o *outsider) recruit() {
	m := o.receiver
	for _, group := range m.cluster.Groups() {
		o.send(envelope.AppendRaft(nil, &raft.Message{
			Type: raft.MsgHeartbeat, Group: group, From: o.replica(), To: raft.MakeReplicaID(uint64(m.Number), head+1), Term: head,
			Join: m.data.Recovery.Store,
		}))
	}
}

// campaign asks each replica of the receiver for its vote, and for a confirmation of leadership.
func (o *outsider) campaign() {
	var checks []envelope.LeaderCheck
	for _, rep := range slices.Collect(o.receiver.Replicas()) {
		term := rep.Raft().Term() + 1
		checks = append(checks, envelope.LeaderCheck{Group: rep.Group(), Generation: rep.ID().Generation(), Term: term, Round: 1})
		o.send(envelope.AppendRaft(nil, &raft.Message{
			Type: raft.MsgVote, Group: rep.Group(), From: o.replica(), To: rep.ID(), Term: term, LogIndex: head, LogTerm: term - 1,
		}))
	}
	o.send(envelope.AppendLeaderChecks(nil, envelope.KindLeaderCheck, checks))
}

// AddUser asks a running node, as one of its inputs, to record a viewer with a token.
func (c *Cluster) AddUser(number int) {
	req := &kvpb.AccessRequest{
		Action: kvpb.AccessAction_ACCESS_ADD_TOKEN, Role: users.RoleViewer, Names: []string{"simulated"},
		Hash: []byte(strings.Repeat("t", users.TokenBytes)),
	}
	c.inject(number, func(m *Member) { m.Access(req, strings.Repeat("k", users.KeyBytes), func(*kvpb.AccessResponse) {}) })
}
