package txn

import (
	"encoding/binary"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

type messageKind byte

const (
	// prepare has the command as its body. promised answers it, with the result as its body.
	prepare messageKind = iota + 1
	promised
	// finish asks to execute the promise at Index, named by Decision. finished answers it.
	finish
	finished
	// drop asks to remove the promise at Index or, if that is 0, of the transaction and its
	// attempts up to this one.
	drop
	// ask asks the home what became of the promise at Index in Side.
	ask
)

// message is one between nodes. The receiver leads Group, or knows who does, unless it is an
// answer.
type message struct {
	kind  messageKind
	group raft.GroupID
	// from is the node that gets the answer; hops counts how often the message was passed on.
	from env.NodeID
	hops uint64

	id              machine.TxnID
	attempt         machine.Attempt
	side            raft.GroupID
	index, decision uint64
	body            []byte
}

func (m *message) append(dst []byte) []byte {
	dst = append(dst, byte(m.kind))
	for _, v := range [...]uint64{
		uint64(m.group), uint64(m.from), m.hops, uint64(m.id.Coordinator), m.id.Session, m.id.Seq,
		m.attempt.Term, m.attempt.Count, uint64(m.side), m.index, m.decision,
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
	m.side, m.index, m.decision = raft.GroupID(r.Number()), r.Number(), r.Number()
	m.body = r.Rest()
	if r.Err() == nil && (m.kind < prepare || m.kind > ask || m.group == 0) {
		return m, fmt.Errorf("unknown kind %d of a message about transactions", m.kind)
	}
	return m, r.Err()
}
