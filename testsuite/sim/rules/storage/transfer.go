package storage

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// transfers is the record of the Raft snapshots that a node sends and receives.
type transfers struct {
	// streams has the newest stream to each replica of each group.
	streams []*stream
	// probes have arrived in this turn, and have not been acknowledged yet.
	probes []transfer.Chunk
	// installing is set from the end of a snapshot until it is installed.
	installing bool
	// dropped is the number of payloads that the node had dropped before its current message.
	dropped uint64
}

// stream is the record of one sender.
type stream struct {
	group raft.GroupID
	to    raft.ReplicaID
	// A stream ID is unique only among the transfers of one leader, and so within one term.
	term, id uint64
	// acked is the highest Try that was acknowledged, and told the position in the first
	// acknowledgement with that Try.
	acked, told uint64
	// next is the highest number that the next chunk may have.
	next uint64
	// rewound is set if the receiver has fallen back in this turn, and resume is where it is now.
	// Chunks that were queued before that still leave in this turn.
	rewound bool
	resume  uint64
}

func decodeTransfer(payload []byte) *envelope.Message {
	if envelope.KindOf(payload) != envelope.KindTransfer {
		return nil
	}
	m, err := envelope.Decode(payload)
	if err != nil {
		return nil
	}
	return &m
}

// Receiving implements rules.ReceiveHook.
func (c *checker) Receiving(m *cluster.Member, _ env.NodeID, _ []byte) {
	c.nodes[m.Number].transfers.dropped = m.Dropped()
}

// Received implements rules.ReceiveHook.
func (c *checker) Received(m *cluster.Member, _ env.NodeID, payload []byte) {
	n, msg := c.nodes[m.Number], decodeTransfer(payload)
	switch {
	case msg == nil || m.Dropped() != n.transfers.dropped:
	case msg.IsAck:
		n.receivedAck(&msg.Ack)
	case n.runs(msg.Chunk.Group, msg.Chunk.To):
		n.receivedChunk(&msg.Chunk)
	}
}

// Sending implements rules.SendHook.
func (c *checker) Sending(m *cluster.Member, _ env.NodeID, _ env.Channel, payload []byte) {
	if kind := envelope.KindOf(payload); m.Node != nil && m.Failed() != nil && (kind == envelope.KindRaft || kind == envelope.KindTransfer) {
		c.nodes[m.Number].broken("message-after-failure", 0, "sends a message of a replica after it has failed (NODE-2): %v", m.Failed())
	}
	switch msg := decodeTransfer(payload); {
	case msg == nil:
	case msg.IsAck:
		c.nodes[m.Number].sendingAck(&msg.Ack)
	default:
		c.nodes[m.Number].sendingChunk(&msg.Chunk)
	}
}

func (t *transfers) stream(group raft.GroupID, to raft.ReplicaID) *stream {
	for _, s := range t.streams {
		if s.group == group && s.to == to {
			return s
		}
	}
	return nil
}

// sendingChunk checks that a sender leaves no gap after the position that it was told (XFER-2).
func (n *node) sendingChunk(c *transfer.Chunk) {
	s := n.transfers.stream(c.Group, c.To)
	if s == nil {
		s = new(stream)
		n.transfers.streams = append(n.transfers.streams, s)
	}
	if s.term != c.Term || s.id != c.Stream {
		*s = stream{group: c.Group, to: c.To, term: c.Term, id: c.Stream}
	}
	if c.Kind == transfer.Probe {
		return
	}
	if c.Number > s.next {
		n.broken("snapshot-gap", c.Group, "sends chunk %d of a snapshot to replica %d, which has reported position %d, without sending chunk %d first",
			c.Number, c.To, s.told, s.next)
	}
	s.next = max(s.next, c.Number+1)
}

// receivedAck records the position that a sender is told.
func (n *node) receivedAck(a *transfer.Ack) {
	s := n.transfers.stream(a.Group, a.From)
	if s == nil || s.term != a.Term || s.id != a.Stream || a.Try < s.acked {
		return
	}
	fresh := a.Try > s.acked
	s.acked = a.Try
	if a.Status != transfer.Accepting {
		return
	}
	if fresh && a.At.Next < s.told {
		s.rewound, s.resume = true, 0
	}
	if fresh {
		s.told = a.At.Next
	}
	s.next, s.resume = max(s.next, a.At.Next), max(s.resume, a.At.Next)
}

// receivedChunk records a message that a receiver must act on. It ignores those of a term that it
// has not seen yet.
func (n *node) receivedChunk(c *transfer.Chunk) {
	if core := n.member.Replica(c.Group).Raft(); c.Term > core.Term() || core.Role() == raft.Leader {
		return
	}
	if c.Kind == transfer.Probe {
		n.transfers.probes = append(n.transfers.probes, *c)
	}
	n.transfers.installing = n.transfers.installing || c.Kind == transfer.End
}

// sendingAck checks what a receiver reports.
func (n *node) sendingAck(a *transfer.Ack) {
	t := &n.transfers
	t.probes = slices.DeleteFunc(t.probes, func(c transfer.Chunk) bool {
		return c.Group == a.Group && c.From == a.To && c.Term == a.Term && c.Stream == a.Stream && c.Try <= a.Try
	})
	switch a.Status {
	case transfer.Done:
		t.installing = false
		r := n.member.Replica(a.Group)
		if applied, _ := r.Applied(); max(applied, r.Raft().Commit()) < a.Identity.Index {
			n.broken("snapshot-done-early", a.Group, "reports that it has the snapshot (%v), but has only applied %d and committed %d (XFER-5)",
				a.Identity, applied, r.Raft().Commit())
		}
	case transfer.Rejected:
		// Messages are never altered (ENV-5), so only the receiver's disk can spoil a snapshot that
		// is the state at its index.
		if a.Reason != transfer.StaleTerm && a.Reason != transfer.Older && !n.env.Oracle.MayFail(n.member.Number) {
			n.broken("snapshot-invalid", a.Group, "rejects the snapshot (%v) of replica %d, although its disk works: %v", a.Identity, a.To, a.Reason)
		}
	default:
	}
}

// endTransferTurn checks that each probe was acknowledged to its own sender (XFER-4).
func (n *node) endTransferTurn() {
	t := &n.transfers
	for i := range t.probes {
		if c := &t.probes[i]; n.runs(c.Group, c.To) {
			n.broken("snapshot-probe-unanswered", c.Group, "does not report its position in the snapshot (%v) to replica %d, the leader of term %d",
				c.Identity(), c.From, c.Term)
		}
	}
	t.probes = t.probes[:0]
	for _, s := range t.streams {
		if s.rewound {
			s.rewound, s.next = false, s.resume
		}
	}
}
