package txn

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/txn/reserve"
	"github.com/holdfastdb/holdfast/raft"
)

// Reservations is the node's table of reservations (see package reserve).
type Reservations interface {
	// Admit starts a write, unless another reservation holds one of its keys. End ends it.
	Admit(w *reserve.Write) bool
	End(w *reserve.Write)
	// Reserve reserves the keys of a part. It calls ready once they have been granted and are not
	// locked, or when it has given up.
	Reserve(ticket reserve.Ticket, part Part, ready func())
	Release(id uint64)
	// CanReserveRemotely reports whether all nodes of the cluster understand msgReserve and
	// msgRelease.
	CanReserveRemotely() bool
}

const (
	// firstHold is how long a coordinator first reserves keys. The time doubles with each retry, up to
	// a second.
	firstHold = 100 * time.Millisecond
	// On slow links, the hold is the time of votesPerHold votes instead, or eight round trips. The
	// transactions in progress have to end in that time, and the prepare requests have to arrive.
	votesPerHold = 4
)

// usedKeys adapts the operations of a part to reserve.Operations. Keys that are only read count
// too, because a prepared part locks them.
type usedKeys []kvop.Op

// Len implements reserve.Operations.
func (ops usedKeys) Len() int { return len(ops) }

// Key implements reserve.Operations.
func (ops usedKeys) Key(i int) []byte {
	if !ops[i].Kind.UsesKey() {
		return nil
	}
	return ops[i].Key
}

func (ops usedKeys) written() bool {
	return slices.ContainsFunc(ops, func(op kvop.Op) bool { return op.Kind.Writes() })
}

// UsedKeys returns the keys that the part reads or writes.
func (p Part) UsedKeys() (keys []string) {
	for i := range p.Ops {
		if key := usedKeys(p.Ops).Key(i); key != nil {
			keys = append(keys, string(key))
		}
	}
	return keys
}

// turnTaking is the part of a coordination's state that concerns reservations (TPC-9).
type turnTaking struct {
	// ownTicket is set if the client has sent no Txn.Ticket. The coordinator then draws an ID for
	// each attempt.
	ownTicket bool
	// awaited lists the partitions that have not yet granted the reservation.
	awaited []raft.GroupID
	// ownPart is in flight during an attempt. A later reservation of its keys thus waits for the
	// decision, which never has to wait in turn.
	ownPart reserve.Write
}

// mustReserve reports whether the next attempt reserves its keys first. A client has only reserved
// the keys that it has read, and its other keys must not cost it that reservation.
func (c *coordination) mustReserve() bool {
	if c.deletesRange() {
		return true
	}
	if c.retries > 0 || c.Ticket.ID == 0 {
		return c.retries > 0
	}
	return slices.ContainsFunc(c.Parts, func(p Part) bool {
		return slices.ContainsFunc(p.Ops, func(op kvop.Op) bool { return op.Kind.UsesKey() && op.Cond == kvop.CondNone })
	})
}

// admitOwnPart starts the coordinator partition's part, unless its keys are reserved for another.
func (c *coordination) admitOwnPart() bool {
	c.ownPart = reserve.Write{Group: c.id.Coordinator, Reservation: c.Ticket.ID, Ops: usedKeys(c.Parts[0].Ops)}
	c.ownPart.ReadOnly = !slices.ContainsFunc(c.Parts, func(p Part) bool { return usedKeys(p.Ops).written() })
	return c.manager.reservations.Admit(&c.ownPart)
}

// reserve asks all partitions of the transaction for its keys. The transaction holds no locks
// meanwhile, so it can wait.
func (c *coordination) reserve() {
	m := c.manager
	if c.Ticket.ID == 0 {
		c.Ticket.ID, c.Ticket.Since, c.ownTicket = m.rng.Uint64()|1, cmp.Or(c.Ticket.Since, m.outbox.node.WallNow()), true
	}
	c.Ticket.Hold = max(c.Ticket.Hold, c.hold())
	c.phase, c.sends, c.awaited = reserving, 0, c.awaited[:0]
	for _, p := range c.Parts {
		c.awaited = append(c.awaited, p.Group)
	}
	c.sendReserves()
}

// hold returns for how long the next attempt reserves its keys.
func (c *coordination) hold() time.Duration {
	if c.deletesRange() {
		return RangeDeleteHold
	}
	hold := min(firstHold<<min(max(c.retries-1, 0), 4), time.Second)
	for _, p := range c.Parts[1:] {
		hold = max(hold, votesPerHold*c.manager.timeouts.latency[p.Group])
	}
	return hold
}

// sendReserves asks the partitions that have not granted the reservation yet.
func (c *coordination) sendReserves() {
	m, sends := c.manager, c.sends
	c.sends++
	c.waitUntil(m.outbox.node.Now().Add(resendAfter << min(sends, 3)))
	for _, p := range c.Parts {
		switch {
		case c.phase != reserving || !slices.Contains(c.awaited, p.Group):
		case m.outbox.node.Leads(p.Group) != 0:
			m.reservations.Reserve(c.Ticket, p, func() { c.granted(p.Group) })
		case m.reservations.CanReserveRemotely():
			m.outbox.send(sends, reserveMessage(c.id, c.Ticket, p))
		default:
			c.granted(p.Group)
		}
	}
}

// granted notes that a partition has responded to the request for a reservation.
func (c *coordination) granted(g raft.GroupID) {
	if at := slices.Index(c.awaited, g); at >= 0 && c.phase == reserving {
		if c.awaited = slices.Delete(c.awaited, at, at+1); len(c.awaited) == 0 {
			c.reserved()
		}
	}
}

// reserved prepares the transaction, unless it has not got the keys of its own partition.
func (c *coordination) reserved() {
	if c.admitOwnPart() {
		c.prepare()
		return
	}
	c.backOff()
}

// keepClientReservation lets a client's reservation outlast the coordination, because the client
// will send the same commit again.
func (c *coordination) keepClientReservation() {
	if !c.ownTicket {
		c.Ticket.ID = 0
	}
}

// leaveTurn lets others use the keys of an attempt that has ended. A client's reservation is kept
// for the next attempt, because the client's reads depend on it.
func (c *coordination) leaveTurn() {
	m := c.manager
	m.reservations.End(&c.ownPart)
	if c.Ticket.ID == 0 || !c.ownTicket && c.phase != ended {
		return
	}
	m.reservations.Release(c.Ticket.ID)
	for _, p := range c.Parts[1:] {
		if m.outbox.node.Leads(p.Group) == 0 && m.reservations.CanReserveRemotely() {
			m.outbox.send(0, &message{kind: msgRelease, group: p.Group, index: c.Ticket.ID})
		}
	}
	c.Ticket.ID = 0
}

// reserveMessage returns the request to reserve the keys of a part. Its body is a command that
// reads those keys or deletes their range, and that is never proposed.
func reserveMessage(id machine.TxnID, ticket reserve.Ticket, p Part) *message {
	command := machine.Command{Kind: machine.CmdApply, Time: ticket.Since}
	if kvop.RangeDelete(p.Ops) != nil {
		command.Ops = p.Ops
	}
	for _, key := range p.UsedKeys() {
		command.Ops = append(command.Ops, kvop.Op{Kind: kvop.Get, Key: []byte(key)})
	}
	return &message{
		kind: msgReserve, group: p.Group, id: id, index: ticket.ID, decision: uint64(ticket.Hold), body: machine.AppendCommand(nil, &command),
	}
}

// receiveReserve handles msgReserve in a partition that this node leads. It returns false if the
// request is malformed.
func (m *Manager) receiveReserve(msg *message) bool {
	command, err := machine.DecodeCommand(msg.body)
	if err != nil || msg.index == 0 {
		return false
	}
	request := message{from: msg.from, lastHop: msg.lastHop} // the body need not stay in memory
	response := message{kind: msgReserved, group: msg.id.Coordinator, participant: msg.group, id: msg.id}
	ticket := reserve.Ticket{ID: msg.index, Since: command.Time, Hold: time.Duration(msg.decision)}
	m.reservations.Reserve(ticket, Part{Group: msg.group, Ops: command.Ops}, func() { m.outbox.respond(&request, response) })
	return true
}

// proposePrepare proposes a prepare request, whose index is the ID of the transaction's
// reservation. If another reservation holds one of its keys, the participant votes as it does for a
// locked key, because the transaction may hold locks elsewhere and must not wait.
func (m *Manager) proposePrepare(key proposalKey, msg *message, command *machine.Command, vote func(*machine.Result)) {
	out := &m.outbox
	if out.proposed[key] {
		return
	}
	w := &reserve.Write{Group: msg.group, Reservation: msg.index, Ops: usedKeys(command.Ops), ReadOnly: !usedKeys(command.Ops).written()}
	if !m.reservations.Admit(w) {
		vote(&machine.Result{Status: machine.StatusBlocked})
		return
	}
	out.proposed[key] = true
	out.node.Write(msg.group, machine.AppendCommand(nil, command), &callbacks{vote, func() {
		delete(out.proposed, key)
		m.reservations.End(w)
		if msg.from != out.self && !m.reservations.CanReserveRemotely() { // no msgRelease will follow
			m.reservations.Release(msg.index)
		}
	}})
}
