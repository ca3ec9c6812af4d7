package txn

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// messageKind is the type of a message. The numbers are part of the protocol between nodes.
type messageKind byte

const (
	// msgPrepare asks a participant to prepare its part. The body is the CmdPrepare command, and
	// index is the ID of the transaction's reservation, or 0. decision is the time in nanoseconds
	// since the first copy of the request was sent.
	msgPrepare messageKind = 1
	// msgVote responds to msgPrepare. The body is the result of the command, and index is the log
	// index of the prepared part. decision echoes the request, or is 0 from older versions.
	msgVote messageKind = 2
	// msgCommit asks a participant to commit the part that it prepared at index. decision is the
	// log index of the decision that lists this part.
	msgCommit messageKind = 3
	// msgCommitAck responds to msgCommit.
	msgCommitAck messageKind = 4
	// msgAbort asks a participant to abort the part that it prepared at index. If index is 0, it
	// aborts the part of transaction id that this attempt or an earlier one has prepared.
	msgAbort messageKind = 5
	// msgQuery asks the coordinator partition for the decision about the part that a participant
	// prepared at index. The response is a msgCommit or a msgAbort.
	msgQuery messageKind = 6
	// msgReserve asks a participant to reserve the keys of the command in the body, whose time is
	// the age of the transaction. index is the ID of the reservation, and decision its duration in
	// nanoseconds. It is only sent from feature level 7 on.
	msgReserve messageKind = 7
	// msgReserved responds to msgReserve, whether or not the keys could be reserved.
	msgReserved messageKind = 8
	// msgRelease ends the reservation whose ID is index. It is only sent from feature level 7 on.
	msgRelease messageKind = 9
)

var messageKinds = []messageKind{msgPrepare, msgVote, msgCommit, msgCommitAck, msgAbort, msgQuery, msgReserve, msgReserved, msgRelease}

// message is a message between nodes.
type message struct {
	kind messageKind
	// group is the destination partition. A node that does not lead it forwards requests to the
	// presumed leader.
	group raft.GroupID
	// from is the node that receives the response. hops counts how often the message was forwarded.
	// A response is only forwarded if hops is not 0.
	from env.NodeID
	hops uint64
	// lastHop is the node from which the message has arrived. It is not encoded.
	lastHop env.NodeID

	id      machine.TxnID
	attempt machine.Attempt
	// participant is the sending partition of a message to the coordinator partition.
	participant     raft.GroupID
	index, decision uint64
	body            []byte
}

func (m *message) isResponse() bool {
	return m.kind == msgVote || m.kind == msgReserved || m.kind == msgCommitAck
}

func (m *message) append(dst []byte) []byte {
	dst = append(dst, byte(m.kind))
	for _, v := range [...]uint64{
		uint64(m.group), uint64(m.from), m.hops, uint64(m.id.Coordinator), m.id.Session, m.id.Seq,
		m.attempt.Term, m.attempt.Count, uint64(m.participant), m.index, m.decision,
	} {
		dst = binary.AppendUvarint(dst, v)
	}
	return append(dst, m.body...)
}

func decode(b []byte) (m message, err error) {
	r := canon.NewReader(b)
	m.kind = messageKind(r.Byte())
	m.group, m.from, m.hops = raft.GroupID(r.Number()), env.NodeID(r.Number()), r.Number()
	m.id = machine.TxnID{Coordinator: raft.GroupID(r.Number()), Session: r.Number(), Seq: r.Number()}
	m.attempt = machine.Attempt{Term: r.Number(), Count: r.Number()}
	m.participant, m.index, m.decision = raft.GroupID(r.Number()), r.Number(), r.Number()
	m.body = r.Rest()
	if r.Err() == nil && (!slices.Contains(messageKinds, m.kind) || m.group == 0) {
		return m, fmt.Errorf("invalid transaction message of kind %d for partition %d", m.kind, m.group)
	}
	return m, r.Err()
}
