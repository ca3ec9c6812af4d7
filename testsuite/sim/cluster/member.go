package cluster

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
)

// clientReplies are a turn's answers to one client.
type clientReplies struct {
	client env.NodeID
	batch  *kvpb.ResponseBatch
}

// Receive hands a message to the node. What comes from a client is a batch of requests, as on a
// stream of the KV service; both worlds use the same encoding.
func (m *Member) Receive(from env.NodeID, payload []byte) {
	if from < netsim.FirstClient {
		m.receiveFromNode(from, payload)
		return
	}
	var batch kvpb.RequestBatch
	if batch.UnmarshalVT(payload) != nil {
		panic("cluster: a client sent bytes that do not decode")
	}
	for _, req := range batch.Requests {
		answered := m.cluster.watcher.Requested(m, from, req)
		m.Request(req, func(resp *kvpb.Response) {
			if (req.Kind == kvpb.RequestKind_WRITE || req.Kind == kvpb.RequestKind_KEYSPACE_WRITE) && resp.Code == kvpb.Code_OK {
				m.cluster.watcher.Answering(m, raft.GroupID(resp.Partition), resp.Index)
			}
			if answered != nil {
				answered(resp)
			}
			if t := m.cluster.traffic; t != nil {
				t.Responding(m, from, req, resp)
			}
			m.answer(from, resp)
		})
	}
}

func (m *Member) receiveFromNode(from env.NodeID, payload []byte) {
	t := m.cluster.traffic
	if t != nil {
		t.Receiving(m, from, payload)
	}
	m.Node.Receive(from, payload)
	if t != nil {
		t.Received(m, from, payload)
	}
}

func (m *Member) answer(client env.NodeID, resp *kvpb.Response) {
	for i := range m.outbox {
		if m.outbox[i].client == client {
			m.outbox[i].batch.Responses = append(m.outbox[i].batch.Responses, resp)
			return
		}
	}
	m.outbox = append(m.outbox, clientReplies{client, &kvpb.ResponseBatch{Responses: []*kvpb.Response{resp}}})
}

// Turn ends a turn of the node, sends its answers to clients, and calls the watcher.
func (m *Member) Turn() {
	m.Node.Turn()
	host := m.Process.Host()
	for i := range m.outbox {
		payload, err := m.outbox[i].batch.MarshalVT()
		if err != nil {
			panic("cluster: encoding answers: " + err.Error())
		}
		host.Send(m.outbox[i].client, env.ChannelControl, payload)
	}
	clear(m.outbox)
	m.outbox = m.outbox[:0]
	m.cluster.watcher.AfterTurn(m)
	m.ticked = false
	if !m.damaged && m.Damage() != nil && m.cluster.OnDamage != nil {
		m.damaged = true
		m.cluster.OnDamage(m)
	}
}

// Tick hands a tick to the node.
func (m *Member) Tick() {
	m.ticked, m.tickedAt = true, m.Process.Host().Now()
	m.Node.Tick()
}

// Ticked reports whether the current turn had a tick, and when by the node's clock.
func (m *Member) Ticked() (at env.Instant, ticked bool) { return m.tickedAt, m.ticked }

// ChangeMembers hands an operator's request to a node that runs, as one of its inputs.
func (c *Cluster) ChangeMembers(number int, req *kvpb.ChangeMembersRequest, reply func(*kvpb.ChangeMembersResponse)) {
	c.inject(number, func(m *Member) { m.Node.ChangeMembers(req, reply) })
}

// TransferLeader hands an operator's request to a node that runs, as one of its inputs.
func (c *Cluster) TransferLeader(number int, req *kvpb.TransferLeaderRequest, reply func(*kvpb.TransferLeaderResponse)) {
	c.inject(number, func(m *Member) { m.Node.TransferLeader(req, reply) })
}

// ManageNode hands an operator's request to a node that runs, as one of its inputs.
func (c *Cluster) ManageNode(number int, req *kvpb.ManageNodeRequest, reply func(*kvpb.ManageNodeResponse)) {
	c.inject(number, func(m *Member) { m.Node.ManageNode(req, reply) })
}

// SetReplicas hands an operator's request to a node that runs, as one of its inputs.
func (c *Cluster) SetReplicas(number int, req *kvpb.SetReplicasRequest, reply func(*kvpb.ManageNodeResponse)) {
	c.inject(number, func(m *Member) { m.Node.SetReplicas(req, reply) })
}

// OrderDestruction orders a running node, as one of its inputs, to destroy all its replicas. The
// order comes from a node that does not have the metadata group according to the receiver's table:
// either another node of the cluster, or an unknown node. choice selects among them. done is called
// when the node has received an order that names replicas.
func (c *Cluster) OrderDestruction(number, choice int, done func()) {
	c.inject(number, func(m *Member) {
		t := m.Table()
		if t == nil {
			return
		}
		holders := t.Partition(placement.MetaGroup).Replicas
		var senders []env.NodeID
		for id := 1; id <= c.Size()+1; id++ {
			if id != number && !slices.Contains(holders, uint64(id)) {
				senders = append(senders, env.NodeID(id))
			}
		}
		var gone []placement.Gone
		for rep := range m.Replicas() {
			gone = append(gone, placement.Gone{Group: uint64(rep.Group()), Replica: uint64(rep.ID())})
		}
		if len(gone) > 0 {
			m.receiveFromNode(senders[choice%len(senders)], envelope.AppendReportResponse(nil, &envelope.ReportResponse{Gone: gone}))
			done()
		}
	})
}

func (c *Cluster) inject(number int, fn func(*Member)) {
	c.procs[number-1].Inject(func(p env.Program) {
		if m, ok := p.(*Member); ok {
			fn(m)
		}
	})
}

// Data is what the incarnation found in its data directory when it started.
func (m *Member) Data() *datadir.Data { return m.data }

// DataDir is the path of the data directory on the node's disk.
func (m *Member) DataDir() string { return dataDir }

// Log is the incarnation's log.
func (m *Member) Log() replica.LogReader { return m.data.Log }
