package consensus

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
)

// checker passes the hooks on to the records of the replicas.
type checker struct {
	env *rules.Env
	// nodes has the newest replica of each group, by node number.
	nodes [][]*replica
	// input is the message that a replica is handling. The simulation handles one at a time.
	input input
	// dropped is the number of payloads that the receiving node had dropped before that message.
	dropped    uint64
	peerDelays peerDelays
}

// New returns the checker for a run.
func New(e *rules.Env) rules.Checker {
	return &checker{env: e, nodes: make([][]*replica, e.Cluster.Size()+1), peerDelays: peerDelays{}}
}

// find returns the record of a node's newest replica of a group, or nil.
func (c *checker) find(node int, group raft.GroupID) *replica {
	for _, r := range c.nodes[node] {
		if r.cfg.Group == group {
			return r
		}
	}
	return nil
}

// running returns the record of the replica that a node runs for a group, or nil.
func (c *checker) running(m *cluster.Member, group raft.GroupID) *replica {
	r := c.find(m.Number, group)
	if r == nil || m.Failed() != nil {
		return nil
	}
	if r.shell == nil {
		shell := m.Replica(group)
		if shell == nil || shell.ID() != r.cfg.ID {
			return nil
		}
		r.shell, r.core = shell, shell.Raft()
	}
	if r.shell.Stopped() {
		return nil
	}
	return r
}

// RaftEvent implements rules.RaftHook.
func (c *checker) RaftEvent(group raft.GroupID, id raft.ReplicaID, e raft.Event) {
	node := int(id.Node())
	r := c.find(node, group)
	if e.Kind != raft.EventStart {
		if r != nil && r.cfg.ID == id {
			r.observe(&e)
		}
		return
	}
	started := newReplica(c.env, c.env.Cluster.Process(node).Host(), e.Config, e.Restored)
	if r == nil {
		c.nodes[node] = append(c.nodes[node], started)
		return
	}
	if r.cfg.ID == id {
		started.reads.earlier = r.reads.all()
	}
	*r = *started
}

// Written implements rules.PersistHook.
func (c *checker) Written(group raft.GroupID, id raft.ReplicaID, p *raft.Persist) {
	// The first record of a new replica has no sequence number, and precedes its start.
	if r := c.find(int(id.Node()), group); r != nil && r.cfg.ID == id && p.Seq != 0 {
		r.written(p)
	}
}

// Receiving implements rules.ReceiveHook.
func (c *checker) Receiving(m *cluster.Member, from env.NodeID, payload []byte) {
	c.input.to = nil
	msg, ok := envelope.PeekRaft(payload)
	if !ok {
		c.peerDelays.note(m.Number, from, payload)
		return
	}
	if r := c.running(m, msg.Group); r != nil && r.cfg.ID == msg.To {
		c.dropped = m.Dropped()
		r.begin(&c.input, &msg)
	}
}

// Received implements rules.ReceiveHook.
func (c *checker) Received(m *cluster.Member, _ env.NodeID, _ []byte) {
	r := c.input.to
	if r == nil {
		return
	}
	if m.Dropped() == c.dropped {
		r.received(&c.input)
	}
	r.input = nil
}

// Sending implements rules.SendHook.
func (c *checker) Sending(m *cluster.Member, _ env.NodeID, channel env.Channel, payload []byte) {
	if channel != env.ChannelSnapshot {
		return
	}
	if msg, err := envelope.Decode(payload); err == nil && msg.Kind == envelope.KindTransfer && !msg.IsAck {
		if r := c.running(m, msg.Chunk.Group); r != nil {
			r.checkMark(&msg.Chunk.Mark, "sends a snapshot")
		}
	}
}

// AfterTurn implements rules.TurnHook.
func (c *checker) AfterTurn(m *cluster.Member) {
	for _, r := range c.nodes[m.Number] {
		if r.turned && c.running(m, r.cfg.Group) != nil {
			r.disk.logLatency = max(m.LaneLatency(env.LaneWAL), c.peerDelays.longest(m.Number))
			r.disk.nodeLatency = max(m.LaneLatency(env.LaneWAL), m.LaneLatency(env.LaneApply))
			r.afterTurn()
		}
		r.turned = false
	}
}
