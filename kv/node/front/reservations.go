package front

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/txn"
	"github.com/holdfastdb/holdfast/kv/txn/reserve"
	"github.com/holdfastdb/holdfast/raft"
)

// reservations connects the requests of clients and coordinators to the node's table of
// reservations. It implements txn.Reservations.
type reservations struct {
	*reserve.Table
	node *backend
	// leadsAll caches whether the node leads all partitions, until recheckAt.
	leadsAll  bool
	recheckAt env.Instant
	// rangeDeletes counts the reservations that the node has made for range deletes.
	rangeDeletes uint64
}

// recheckLeadersEvery is how long reservations.leadsAll is used. A wrong value only costs time.
const recheckLeadersEvery = 100 * time.Millisecond

func newReservations(b *backend) *reservations {
	v, limits := &reservations{node: b}, b.cfg.Txn.Reservations
	limits.Observer = b.cfg.Txn.Observer
	v.Table = reserve.New(limits, v.alone)
	return v
}

func leads(r *replica.Replica) bool {
	return r != nil && !r.Stopped() && r.Raft().Role() == raft.Leader
}

// alone reports whether the node leads all partitions.
func (v *reservations) alone() bool {
	if now, t := v.node.Host.Now(), v.node.Directory.Table(); now >= v.recheckAt {
		v.leadsAll, v.recheckAt = true, now.Add(recheckLeadersEvery)
		for g := 1; t != nil && g <= t.Cluster.Partitions && v.leadsAll; g++ {
			v.leadsAll = leads(v.node.Replicas.Replica(raft.GroupID(g)))
		}
	}
	return v.leadsAll
}

func ticketOf(req *kvpb.Request) reserve.Ticket {
	return reserve.Ticket{ID: req.Reservation, Since: req.ReservationSince, Hold: time.Duration(req.ReservationHoldMs) * time.Millisecond}
}

// claim reserves a span of a replica. It calls ready exactly once: when the span is granted and the
// earlier writes to it have ended, or when it cannot be reserved.
func (v *reservations) claim(ticket reserve.Ticket, r *replica.Replica, span reserve.Span, ready func()) {
	if ticket.ID != 0 && leads(r) && !v.node.Run.Stopped() {
		span.Group = r.Group()
		ticket.QuorumRoundTrip = r.Raft().RoundTrip()
		if v.Table.Reserve(v.node.Host.Now(), ticket, span, ready) {
			return
		}
	}
	ready()
}

// reserveRange reserves the keys from from up to, but not including, to under the reservation of a
// request, if it has one that it does not release. An empty to means that the range has no end.
// ready is called as by claim. The read that follows still has to wait for prepared transactions.
func (v *reservations) reserveRange(req *kvpb.Request, r *replica.Replica, from, to []byte, ready func()) {
	if req.Reservation == 0 || req.ReservationRelease {
		ready()
		return
	}
	v.claim(ticketOf(req), r, reserve.Span{From: string(from), To: string(to), Shared: req.ReservationShared}, ready)
}

// release ends a reservation on this node. It ignores 0.
func (v *reservations) release(id uint64) {
	if id != 0 {
		v.Release(id)
	}
}

// reserveKeys reserves the keys of a READ, or releases its reservation, and then calls read. A
// range that it checks was reserved when it was listed.
func (v *reservations) reserveKeys(q *request, read func()) {
	var keys []string
	for _, op := range q.req.Ops {
		if !isRangeCheck(op) {
			keys = append(keys, string(op.Key))
		}
	}
	switch {
	case q.req.ReservationRelease:
		v.release(q.req.Reservation)
	case len(keys) > 0:
		v.claim(ticketOf(q.req), q.replica, reserve.Span{Keys: keys, Shared: q.req.ReservationShared}, read)
		return
	}
	read()
}

// contended reports whether another transaction has reserved a key that a request reads.
func (v *reservations) contended(q *request) bool {
	return !v.Idle() && slices.ContainsFunc(q.req.Ops, func(op *kvpb.Op) bool {
		return v.Contended(q.replica.Group(), op.Key, q.req.Reservation)
	})
}

// admit reports whether a write may be proposed now. Otherwise it rejects the write, or passes it
// to f.admitted when its keys are free. Lease renewals have no keys, so they are never delayed.
func (v *reservations) admit(f *Front, q *request) bool {
	if q.req.Kind != kvpb.RequestKind_WRITE && q.req.Kind != kvpb.RequestKind_TXN {
		return true
	}
	w := &q.write
	w.Group, w.Reservation, w.Ops = q.replica.Group(), q.req.Reservation, (*writtenKeys)(q)
	if v.Admit(w) {
		return true
	}
	q.startTimeout()
	if !v.Delay(q.arrived, w, writeBytes(q.req), func() { f.admitted(q) }) {
		q.rejectOverloaded()
	}
	return false
}

// responded ends the write of a request. A commit that was executed also ends its reservation; any
// other commit will be sent again. The reservation of a range delete belongs to one request.
func (v *reservations) responded(q *request, code kvpb.Code) {
	v.End(&q.write)
	if q.kind.command != nil && (executed(code) || q.deletesRange) {
		v.release(q.req.Reservation)
	}
}

// afterReplicaTurn ends the reservations in a partition that the node no longer leads.
func (v *reservations) afterReplicaTurn(r *replica.Replica) {
	if !v.Idle() && !leads(r) {
		v.Abandon(r.Group())
	}
}

// Reserve implements txn.Reservations.
func (v *reservations) Reserve(ticket reserve.Ticket, part txn.Part, ready func()) {
	r, keys := v.node.Replicas.Replica(part.Group), part.UsedKeys()
	switch op := kvop.RangeDelete(part.Ops); {
	case op != nil:
		v.reserveUnlocked(ticket, r, op.Range(), ready)
	case len(keys) == 0:
		ready()
	default:
		v.claimUnlocked(ticket, r, reserve.Span{Keys: keys}, &unlockWaiter{done: ready, locked: func(m *machine.Machine) bool {
			return slices.ContainsFunc(keys, func(key string) bool { return m.WriteBlocked([]byte(key)) })
		}})
	}
}

// claimUnlocked reserves a span, and then lets w wait for the locks on it.
func (v *reservations) claimUnlocked(ticket reserve.Ticket, r *replica.Replica, span reserve.Span, w *unlockWaiter) {
	v.claim(ticket, r, span, func() {
		if !leads(r) {
			w.done()
			return
		}
		v.node.Replicas.Use(r).ReadStale(w)
	})
}

// CanReserveRemotely implements txn.Reservations.
func (v *reservations) CanReserveRemotely() bool {
	return v.node.Directory.Level() >= feature.LevelBounds
}

// unlockWaiter is a replica.Reader that waits until no prepared transaction has locked its keys.
type unlockWaiter struct {
	locked func(*machine.Machine) bool
	done   func()
}

// Read implements replica.Reader.
func (u *unlockWaiter) Read(m *machine.Machine) int {
	if u.locked(m) {
		return replica.Blocked
	}
	return 0
}

// ReadDone implements replica.Reader.
func (u *unlockWaiter) ReadDone(uint64) { u.done() }

// ReadDropped implements replica.Reader.
func (u *unlockWaiter) ReadDropped(replica.Drop) { u.done() }

// writtenKeys adapts a request to reserve.Operations.
type writtenKeys request

// Len implements reserve.Operations.
func (w *writtenKeys) Len() int { return len(w.req.Ops) }

// Key implements reserve.Operations.
func (w *writtenKeys) Key(i int) []byte {
	if kind, _ := kvop.KindOf(w.req.Ops[i].Kind); !kind.Writes() {
		return nil
	}
	return w.req.Ops[i].Key
}
