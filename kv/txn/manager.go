package txn

import (
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// Node is what a Manager needs of its node.
type Node interface {
	env.Clock
	// Leads returns the term in which the node leads a partition, 0 if it does not.
	Leads(g raft.GroupID) (term uint64)
	// Write proposes a command to a partition that the node leads.
	Write(g raft.GroupID, command []byte, w replica.Writer)
	// Read calls read with the state machine of a partition that the node leads, off the event
	// loop, then done on it. The state has everything from earlier terms. ok is false if there is
	// none.
	Read(g raft.GroupID, read func(*machine.Machine), done func(ok bool))
	// Send sends a payload for Manager.Receive to the node that probably leads a partition, which
	// may be this one. With each try it may be another one.
	Send(g raft.GroupID, try int, payload []byte)
	// Answer sends a payload to a node.
	Answer(to env.NodeID, payload []byte)
}

// Part is the part of a transaction in one partition.
type Part struct {
	Group raft.GroupID
	Ops   []kvop.Op
}

// Txn is a transaction over several partitions. The first part is that in its home.
type Txn struct {
	Session, Seq, Acked uint64
	Parts               []Part
}

const (
	// maxRunning bounds the transactions that a node coordinates, maxWaiters the requests for one.
	maxRunning = 1 << 14
	maxWaiters = 4
	// patience is how long a transaction is tried.
	patience = 10 * time.Second
	// resendAfter is when an unanswered message is repeated.
	resendAfter = 200 * time.Millisecond
	// minPause and maxPause bound the pause before the next attempt.
	minPause = time.Millisecond
	maxPause = 128 * time.Millisecond
	// maxHops is how often a message is passed on.
	maxHops = 3
)

// Manager has a node's parts in transactions.
type Manager struct {
	node Node
	self env.NodeID
	rng  *rand.Rand
	// count is that of the newest attempt. It grows for all transactions together: what is sent for
	// an earlier attempt never hits a later one.
	count   uint64
	running map[machine.TxnID]*coordination
	// order has them in the order of their beginning; ended ones are removed from time to time.
	order []*coordination
	// heavy has the undecided transactions that read large values. It outlasts a coordination, which
	// the client may repeat. admitted counts those that make an attempt, and held is the sum of
	// coordination.held.
	heavy          map[machine.TxnID]bool
	admitted, held int
	// next is when one of them is due.
	next env.Instant
	open unfinished
	// proposed are the commands for other nodes that have no result yet. A repeated message does
	// not propose them again: a slow partition would only get slower.
	proposed map[proposal]bool
	// observer is nil in production.
	observer Observer
}

// proposal identifies a command: what a message asks for.
type proposal struct {
	kind    messageKind
	group   raft.GroupID
	id      machine.TxnID
	attempt machine.Attempt
	index   uint64
}

// New returns the manager of a node.
func New(node Node, self env.NodeID, seed uint64) *Manager {
	m := &Manager{
		node: node, self: self, rng: rand.New(rand.NewPCG(seed, 0x74786e)),
		running: map[machine.TxnID]*coordination{}, next: env.Never, proposed: map[proposal]bool{},
		heavy: map[machine.TxnID]bool{},
	}
	m.open.init(m)
	return m
}

// Running returns how many transactions the node coordinates.
func (m *Manager) Running() int { return len(m.running) }

// Receive processes a payload that another node sent with Send or Answer. It returns false if it is
// none.
func (m *Manager) Receive(payload []byte) bool {
	msg, err := decode(payload)
	if err != nil {
		return false
	}
	switch msg.kind {
	case promised:
		return m.promised(&msg)
	case finished:
		m.open.finished(&msg)
		return true
	}
	if m.node.Leads(msg.group) == 0 {
		if msg.hops++; msg.hops <= maxHops {
			m.node.Send(msg.group, 0, msg.append(nil))
		}
		return true
	}
	if msg.kind == ask {
		m.settle(&msg)
		return true
	}
	return m.execute(&msg)
}

// execute proposes what a message asks of a partition that this node leads, unless that is on its
// way.
func (m *Manager) execute(msg *message) bool {
	command, then := machine.Command{Time: m.node.WallNow()}, func(*machine.Result) {}
	switch msg.kind {
	case prepare:
		var err error
		if command, err = machine.DecodeCommand(msg.body); err != nil || command.Kind != machine.CmdPrepare || command.Txn.Coordinator != msg.id.Coordinator {
			return false
		}
		then = func(res *machine.Result) {
			m.answer(msg, message{
				kind: promised, group: msg.id.Coordinator, side: msg.group, id: msg.id, attempt: msg.attempt,
				index: res.ResultIndex, body: machine.AppendResult(nil, res),
			})
		}
	case finish:
		command.Kind, command.Txn = machine.CmdCommitPrepared, &machine.TxnPart{Index: msg.index}
		then = func(*machine.Result) {
			m.answer(msg, message{kind: finished, group: msg.id.Coordinator, side: msg.group, index: msg.index, decision: msg.decision})
		}
	default:
		command.Kind, command.Session, command.Seq = machine.CmdAbortPrepared, msg.id.Session, msg.id.Seq
		command.Txn = &machine.TxnPart{Coordinator: msg.id.Coordinator, Attempt: msg.attempt, Index: msg.index}
	}
	m.propose(proposal{msg.kind, msg.group, msg.id, msg.attempt, msg.index}, msg.group, &command, then)
	return true
}

// propose proposes a command that somebody asks for again if it fails, unless it is on its way.
// then gets its result, if there is one.
func (m *Manager) propose(key proposal, g raft.GroupID, command *machine.Command, then func(*machine.Result)) {
	if !m.proposed[key] {
		m.proposed[key] = true
		m.node.Write(g, machine.AppendCommand(nil, command), &written{then, func() { delete(m.proposed, key) }})
	}
}

func (m *Manager) answer(to *message, with message) { m.node.Answer(to.from, with.append(nil)) }

// send sends a message to the leader of its group.
func (m *Manager) send(try int, msg *message) {
	msg.from = m.self
	m.node.Send(msg.group, try, msg.append(nil))
}

// written waits for a command that somebody asks for again if it fails. then gets the result, if
// there is one; ended is called in any case.
type written struct {
	then  func(*machine.Result)
	ended func()
}

// Written implements replica.Writer.
func (w *written) Written(res *machine.Result) {
	w.ended()
	w.then(res)
}

// WriteDropped implements replica.Writer.
func (w *written) WriteDropped(replica.Drop) { w.ended() }

// Turn does what is due, and returns when it must be called again.
func (m *Manager) Turn(now env.Instant) env.Instant {
	if now >= m.next {
		m.turnRunning(now)
	}
	return min(m.next, m.open.turn(now))
}
