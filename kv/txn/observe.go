package txn

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// Observer is notified of what a Manager sends and proposes, before that can have an effect, so
// that a test can check each step. Resent messages are reported again, but messages that the node
// only forwards are not. An observer must not modify or retain its arguments.
type Observer interface {
	// Began reports a transaction that the manager coordinates, with the parts of its participants.
	Began(id machine.TxnID, participants []Part)
	// PrepareSent reports a prepare request to one participant.
	PrepareSent(id machine.TxnID, attempt machine.Attempt)
	// CommitProposed reports the proposal of a commit decision that names these prepared parts.
	// Either CommitApplied or CommitDropped may follow, with what the coordinator learns of it.
	CommitProposed(id machine.TxnID, attempt machine.Attempt, votes []machine.PreparedRef)
	CommitApplied(id machine.TxnID, attempt machine.Attempt, res *machine.Result)
	CommitDropped(id machine.TxnID, attempt machine.Attempt, why replica.Drop)
	// CommitSent reports a request to commit a prepared part, and CommitAcknowledged the response.
	CommitSent(part machine.PreparedRef)
	CommitAcknowledged(part machine.PreparedRef)
	// AbortSent reports a request to abort what an attempt or an earlier one has prepared.
	AbortSent(id machine.TxnID, attempt machine.Attempt)
	// AbortPartSent reports a request to abort one prepared part.
	AbortPartSent(part machine.PreparedRef)
}

// Observe sets the observer of a new manager. Production has none.
func (m *Manager) Observe(o Observer) { m.outbox.node, m.observer = observedNode{m.outbox.node, o}, o }

// observedNode decodes everything that leaves a manager. The observer thus sees what the manager
// does, whichever code path caused it.
type observedNode struct {
	Node
	observer Observer
}

// Send implements Node.
func (n observedNode) Send(g raft.GroupID, try int, payload []byte) {
	n.report(payload)
	n.Node.Send(g, try, payload)
}

// Answer implements Node.
func (n observedNode) Answer(to env.NodeID, payload []byte) {
	n.report(payload)
	n.Node.Answer(to, payload)
}

func (n observedNode) report(payload []byte) {
	msg, err := decode(payload)
	if err != nil || msg.hops > 0 {
		return
	}
	switch {
	case msg.kind == msgPrepare:
		n.observer.PrepareSent(msg.id, msg.attempt)
	case msg.kind == msgCommit:
		n.observer.CommitSent(machine.PreparedRef{Group: msg.group, Index: msg.index})
	case msg.kind == msgCommitAck:
		n.observer.CommitAcknowledged(machine.PreparedRef{Group: msg.participant, Index: msg.index})
	case msg.kind == msgAbort && msg.index == 0:
		n.observer.AbortSent(msg.id, msg.attempt)
	case msg.kind == msgAbort:
		n.observer.AbortPartSent(machine.PreparedRef{Group: msg.group, Index: msg.index})
	}
}

// Write implements Node.
func (n observedNode) Write(g raft.GroupID, command []byte, w replica.Writer) {
	if machine.KindOf(command) == machine.CmdCommit {
		if c, err := machine.DecodeCommand(command); err == nil && c.Txn.Status == machine.StatusOK {
			id := machine.TxnID{Coordinator: g, Session: c.Session, Seq: c.Seq}
			n.observer.CommitProposed(id, c.Txn.Attempt, c.Txn.Refs)
			w = &observedCommit{w, n.observer, id, c.Txn.Attempt}
		}
	}
	n.Node.Write(g, command, w)
}

// observedCommit reports what a coordinator learns of the commit that it has proposed.
type observedCommit struct {
	writer   replica.Writer
	observer Observer
	id       machine.TxnID
	attempt  machine.Attempt
}

// Written implements replica.Writer.
func (c *observedCommit) Written(res *machine.Result) {
	c.observer.CommitApplied(c.id, c.attempt, res)
	c.writer.Written(res)
}

// WriteDropped implements replica.Writer.
func (c *observedCommit) WriteDropped(why replica.Drop) {
	c.observer.CommitDropped(c.id, c.attempt, why)
	c.writer.WriteDropped(why)
}
