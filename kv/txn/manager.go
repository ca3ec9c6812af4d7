package txn

import (
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/txn/reserve"
	"github.com/holdfastdb/holdfast/raft"
)

// Node is the part of a node that a Manager uses.
type Node interface {
	env.Clock
	// Leads returns the term in which the node leads a partition, or 0 if it is not the leader.
	Leads(g raft.GroupID) (term uint64)
	// Write proposes a command to a partition that the node leads.
	Write(g raft.GroupID, command []byte, w replica.Writer)
	// Read calls read with the state machine of a partition that the node leads, off the event
	// loop, and then calls done on the loop. The state machine has applied all entries of earlier
	// terms. ok is false if read could not be called.
	Read(g raft.GroupID, read func(*machine.Machine), done func(ok bool))
	// Send sends a payload for Manager.Receive to the presumed leader of a partition, which may be
	// this node. try counts the earlier sends of the payload, so that retries can go to other
	// nodes.
	Send(g raft.GroupID, try int, payload []byte)
	// Answer sends a payload to a certain node, usually the one that made a request.
	Answer(to env.NodeID, payload []byte)
}

// Part is the part of a transaction in one partition.
type Part struct {
	Group raft.GroupID
	Ops   []kvop.Op
}

// Txn is a transaction that spans partitions. Parts[0] belongs to the coordinator partition, and
// the other parts to the participants.
type Txn struct {
	// Session, Seq and Acked come from the client's request, and are as in machine.Command.
	Session, Seq, Acked uint64
	Parts               []Part
	// Ticket is the client's reservation. Its ID is 0 if there is none.
	Ticket reserve.Ticket
}

// Manager plays all roles of one node in two-phase commit: it coordinates transactions, and serves
// the requests of other coordinators in the partitions that the node leads.
type Manager struct {
	limits       Limits
	outbox       outbox
	resolver     resolver
	timeouts     timeouts
	rng          *rand.Rand
	reservations Reservations
	// attempts is the machine.Attempt.Count of the newest attempt. All transactions share the
	// counter, so a message of an earlier attempt can never be mistaken for a message of a later
	// attempt.
	attempts uint64
	// running contains the transactions that this node coordinates. order lists them by their
	// start, and may still contain some that have ended.
	running map[machine.TxnID]*coordination
	order   []*coordination
	memory  readMemory
	// next is the earliest deadline of the running transactions.
	next env.Instant
	// observer is nil in production.
	observer Observer
}

// New returns the manager of a node.
func New(node Node, reservations Reservations, self env.NodeID, seed uint64, limits Limits) *Manager {
	m := &Manager{
		limits:       limits,
		reservations: reservations,
		outbox:       outbox{node: node, self: self, proposed: map[proposalKey]bool{}, relays: map[raft.GroupID]env.NodeID{}},
		rng:          rand.New(rand.NewPCG(seed, 0x74786e)),
		running:      map[machine.TxnID]*coordination{},
		next:         env.Never,
	}
	m.memory = readMemory{limits: &m.limits, heavy: map[machine.TxnID]bool{}}
	m.timeouts = timeouts{limits: &m.limits, latency: map[raft.GroupID]time.Duration{}}
	m.resolver = resolver{limits: &m.limits, timeouts: &m.timeouts, outbox: &m.outbox, groups: map[raft.GroupID]*pendingGroup{}, next: env.Never}
	return m
}

// Running returns the number of transactions that the node coordinates.
func (m *Manager) Running() int { return len(m.running) }

// NotePending notifies the manager that a partition has prepared parts or decision records. If this
// node leads the partition, it checks on them until they are resolved.
func (m *Manager) NotePending(id raft.GroupID) { m.resolver.notePending(id) }

// Receive processes a payload that a node sent with Send or Answer. It returns false if the payload
// is malformed.
func (m *Manager) Receive(from env.NodeID, payload []byte) bool {
	msg, err := decode(payload)
	if err != nil {
		return false
	}
	msg.lastHop = from
	if m.outbox.node.Leads(msg.group) == 0 && (!msg.isResponse() || msg.hops > 0) {
		msg.hops++
		if !m.limits.Observer.If(limit.TxnHops, int(msg.hops) > m.limits.Hops) {
			m.outbox.node.Send(msg.group, 0, msg.append(nil))
		}
		return true
	}
	switch msg.kind {
	case msgVote:
		return m.receiveVote(&msg)
	case msgReserved:
		if c := m.running[msg.id]; c != nil {
			c.granted(msg.participant)
		}
	case msgCommitAck:
		m.resolver.receiveCommitAck(&msg)
	case msgQuery:
		m.receiveQuery(&msg)
	case msgRelease:
		m.reservations.Release(msg.index)
	case msgReserve:
		return m.receiveReserve(&msg)
	default:
		return m.participate(&msg)
	}
	return true
}

// Turn does the work that is due, and returns the time at which it must be called again.
func (m *Manager) Turn(now env.Instant) env.Instant {
	if now >= m.next {
		m.turnRunning(now)
	}
	return min(m.next, m.resolver.turn(now))
}
