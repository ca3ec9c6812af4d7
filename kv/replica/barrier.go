package replica

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// gate holds back the writes of a leader, so that the states of all partitions at one moment can be
// read (REP-18). Writes that arrive meanwhile wait, and are proposed when it opens.
//
// Whoever takes a snapshot of all partitions closes their gates, waits until each has its view, and
// then confirms them all. There was a moment between the last view and the first confirmation. At
// that moment each partition had the state of its view: nothing was proposed since, and no other
// leader can have committed anything, or the confirmation, which needs a majority, would fail.
type gate struct {
	// snapshot is the id of the snapshot that closed the gate, 0 if it is open.
	snapshot uint64
	// until is when the gate opens by itself, Never if it is open.
	until env.Instant
	// term is that of the leader, last the newest entry of its log when the gate closed.
	term, last uint64
	// view waits for the state after that entry; nil once it has been passed on.
	view Reader
	// closed is when the gate closed, rest until when it may not close again.
	closed, rest env.Instant
}

const (
	// gateTime bounds how long writes wait.
	gateTime = 200 * time.Millisecond
	// gateRest times the time that the gate was closed is how long it then stays open: snapshots
	// take at most a fifth of the time from writes.
	gateRest = 4
)

// View closes the gate and lets v read the state with all commands in the log.
func (r *Replica) View(now env.Instant, snapshot uint64, v Reader) {
	g := &r.gate
	switch {
	case r.stopped:
		v.ReadDropped(Stopped)
	case r.raft.Role() != raft.Leader:
		v.ReadDropped(NotLeader)
	case g.snapshot != 0 || now < g.rest:
		v.ReadDropped(Overloaded)
	default:
		r.gate = gate{
			snapshot: snapshot, until: now.Add(gateTime), term: r.raft.Term(), last: r.raft.LastIndex(), view: v, closed: now,
		}
	}
}

// takeView adds the reader of the view, if the state machine can serve it after entries that lead
// to index. It waits until no promise is left: then the view has each transaction whole or not at
// all.
func (r *Replica) takeView(index uint64, entries []raft.Entry, into []Reader) []Reader {
	prepares := func(e raft.Entry) bool { return machine.KindOf(e.Data) == machine.CmdPrepare }
	if r.gate.view == nil || index < r.gate.last || r.txns.Prepared > 0 || slices.ContainsFunc(entries, prepares) {
		return into
	}
	into = append(into, r.gate.view)
	r.gate.view = nil
	r.reads.waiting++
	return into
}

// holdsWrites tells whether the gate is closed. It opens it if that is due, or if another leader
// may accept writes.
func (r *Replica) holdsWrites(now env.Instant) bool {
	g := &r.gate
	if g.snapshot == 0 {
		return false
	}
	if now < g.until && r.raft.Role() == raft.Leader && r.raft.Term() == g.term {
		return true
	}
	r.openGate()
	return false
}

// openGate lets writes pass again.
func (r *Replica) openGate() {
	g := &r.gate
	if g.snapshot == 0 {
		return
	}
	view := g.view
	r.gate = gate{until: env.Never, rest: r.now.Add(gateRest * r.now.Sub(g.closed))}
	if view != nil {
		view.ReadDropped(BarrierLifted)
	}
}

// LiftBarrier opens the gate before its time if this snapshot closed it.
func (r *Replica) LiftBarrier(snapshot uint64) {
	if r.gate.snapshot == snapshot {
		r.openGate()
	}
}

// Confirm tells c whether the gate has been closed since the view was taken, and until a moment
// after this call. Then it opens the gate.
func (r *Replica) Confirm(snapshot uint64, c Reader) {
	if leads := !r.stopped && r.raft.Role() == raft.Leader; leads && (r.gate.snapshot != snapshot || r.gate.view != nil) {
		c.ReadDropped(BarrierLifted)
		return
	}
	r.Read(&confirmation{Reader: c, replica: r, snapshot: snapshot, term: r.gate.term})
}

// confirmation waits for a majority to confirm the leader.
type confirmation struct {
	Reader
	replica  *Replica
	snapshot uint64
	term     uint64
}

// Read implements Reader.
func (c *confirmation) Read(*machine.Machine) int { return 0 }

// ReadDone implements Reader.
func (c *confirmation) ReadDone(index uint64) {
	r := c.replica
	if g := &r.gate; g.snapshot != c.snapshot || g.term != c.term || r.raft.Role() != raft.Leader || r.raft.Term() != c.term {
		c.Reader.ReadDropped(BarrierLifted)
		return
	}
	r.openGate()
	c.Reader.ReadDone(index)
}
