package node

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	// lateBytes is the size from which a message is encoded off the event loop, if the host
	// supports that. The host encodes into a buffer that it reuses, so this also saves memory.
	lateBytes = 1 << 10
	// afterBulk is how long acknowledgements avoid the log channel after an append of at
	// least Tuning.BulkAppendBytes.
	afterBulk = time.Second
)

// sender sends the messages of the node's replicas. A stopped node sends nothing (NODE-2), and a
// removed node gets no data (NODE-30), nor does one that may not understand it (NODE-17).
type sender struct {
	tuning    *Tuning
	host      env.Host
	run       *runState
	isRemoved func(env.NodeID) bool
	levels    *control.Levels
	// lastBulk is when the last append of at least Tuning.BulkAppendBytes was sent, or 0.
	lastBulk env.Instant
}

// Send implements replica.Node.
func (s *sender) Send(m *raft.Message) {
	size, to := 64, env.NodeID(m.To.Node())
	if s.run.stopped || s.isRemoved(to) || !s.levels.MayAppend(to, m.Entries) {
		return
	}
	for i := range m.Entries {
		size += m.Entries[i].Size()
	}
	channel := s.channel(m, size)
	if size >= lateBytes {
		if late, ok := s.host.(env.LateTransport); ok {
			kept := *m // A shallow copy suffices, because entries are immutable (raft.Output).
			late.SendLate(to, channel, size, func(dst []byte) []byte { return envelope.AppendRaft(dst, &kept) })
			return
		}
	}
	s.host.Send(to, channel, envelope.AppendRaft(make([]byte, 0, size), m))
}

// channel chooses the channel for a message. Appends have their own channel, so that they stay in
// order and do not delay heartbeats. Acknowledgements share that channel, which lets them travel
// together with the appends of the groups that this node leads, unless those appends are large.
func (s *sender) channel(m *raft.Message, size int) env.Channel {
	switch m.Type {
	case raft.MsgAppend:
		if s.tuning.Observer.If(limit.BulkAppendBytes, size >= s.tuning.BulkAppendBytes) {
			s.lastBulk = s.host.Now()
		}
		return env.ChannelLog
	case raft.MsgAppendResp:
		if s.lastBulk == 0 || s.host.Now().Sub(s.lastBulk) >= afterBulk {
			return env.ChannelLog
		}
	}
	return env.ChannelControl
}

// SendHash implements replica.Node.
func (s *sender) SendHash(to raft.ReplicaID, r *replica.Replica, index, hash uint64) {
	if s.run.stopped {
		return
	}
	s.host.Send(env.NodeID(to.Node()), env.ChannelControl,
		envelope.AppendHash(nil, envelope.StateHash{Group: r.Group(), From: r.ID(), Index: index, Hash: hash}))
}

// SendChunk implements replica.Node.
func (s *sender) SendChunk(c *transfer.Chunk) {
	to := env.NodeID(c.To.Node())
	if s.run.stopped || s.isRemoved(to) || !s.levels.MaySendSnapshot(to) {
		return
	}
	s.host.Send(to, env.ChannelSnapshot, envelope.AppendChunk(make([]byte, 0, len(c.Data)+len(c.Mark.Config)+256), c))
}

// SendAck implements replica.Node.
func (s *sender) SendAck(a *transfer.Ack) {
	if s.run.stopped {
		return
	}
	s.host.Send(env.NodeID(a.To.Node()), env.ChannelControl, envelope.AppendAck(nil, a))
}
