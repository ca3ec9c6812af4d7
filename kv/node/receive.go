package node

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
)

// The functions in this file pass messages to replicas. Each returns false if the message is
// malformed, if the node has no such replica, or if the message names another sender.

func (n *Node) receiveRaft(now env.Instant, from env.NodeID, payload []byte) bool {
	m, err := envelope.DecodeRaft(payload)
	if err != nil || env.NodeID(m.From.Node()) != from || m.Term > wal.MaxTerm {
		return false
	}
	r := n.life.recipient(from, m.Group, m.To, m.Join)
	if r == nil {
		n.control.Rejoiner.CorrectStore(now, from, &m)
		return false
	}
	if m.Type == raft.MsgAppend && m.Group != placement.MetaGroup && !n.admitAppend(r, &m, len(payload)) {
		return true // The leader takes the append for lost.
	}
	if r.Raft().Quiescent() {
		n.liveness.wakeIfSilent(now, n.groups.get(m.Group))
	}
	n.groups.Use(r).Receive(now, m)
	return true
}

// admitAppend reports whether the disk has room for an append of this size (HEALTH-6).
func (n *Node) admitAppend(r *replica.Replica, m *raft.Message, bytes int) bool {
	if r.Membership().Withdrawn() {
		// The leader must learn how far the replica is behind, or it would never offer a snapshot.
		// But after any success, it would send its whole window of entries again.
		term, _ := r.Raft().TermAt(m.LogIndex)
		isRejected := m.LogIndex > r.Raft().Commit() && term != m.LogTerm
		return isRejected
	}
	// The leader bounds how many entries it has not committed, but not how far a replica is behind.
	catchesUp := len(m.Entries) > 0 && m.Entries[len(m.Entries)-1].Index <= m.Commit
	return !catchesUp || n.disk.space.AdmitCommitted(bytes)
}

// receiveHash passes on the state hash of another replica.
func (n *Node) receiveHash(_ env.Instant, from env.NodeID, payload []byte) bool {
	m, err := envelope.Decode(payload)
	if err != nil {
		return false
	}
	h := &m.Hash
	r := n.groups.Replica(h.Group)
	if r == nil || h.Group == 0 || env.NodeID(h.From.Node()) != from {
		return false
	}
	n.groups.Use(r).Hashes().Receive(h.From, h.Index, h.Hash)
	return true
}

// receiveTransfer passes on a chunk of a Raft snapshot, or its acknowledgement.
func (n *Node) receiveTransfer(now env.Instant, from env.NodeID, payload []byte) bool {
	m, err := envelope.Decode(payload)
	if err != nil {
		return false
	}
	if m.IsAck {
		r := n.groups.Replica(m.Ack.Group)
		if r == nil || m.Ack.Group == 0 || r.ID() != m.Ack.To || env.NodeID(m.Ack.From.Node()) != from {
			return false
		}
		n.groups.Use(r).SnapshotSender().Ack(now, &m.Ack)
		return true
	}
	if env.NodeID(m.Chunk.From.Node()) != from {
		return false
	}
	r := n.life.recipient(from, m.Chunk.Group, m.Chunk.To, m.Chunk.Join)
	if r == nil {
		return false
	}
	if !n.disk.space.AdmitChunk(len(m.Chunk.Data), r.Membership().VoterNodes()) {
		return true // The sender tries again later (HEALTH-6).
	}
	n.groups.Use(r).SnapshotReceiver().Chunk(now, &m.Chunk)
	return true
}
