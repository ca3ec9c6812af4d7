package front

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
)

// read handles READ and SCAN.
func (f *Front) read(q *request) {
	b := f.backlogOfRead(q)
	// A read with a reservation waits for its turn on the keys instead.
	if q.req.Reservation != 0 || b.admitRead(q) {
		f.startRead(q)
	} else {
		b.delay(q, func() { f.startRead(q) })
	}
}

func (f *Front) backlogOfRead(q *request) *backlog {
	if q.req.Stale {
		return &f.staleReads
	}
	return &f.reads
}

func (f *Front) startRead(q *request) {
	switch {
	case q.req.Stale:
		q.use().ReadStale(q)
	case q.req.Reservation != 0 && q.req.Kind == kvpb.RequestKind_READ:
		f.reservations.reserveKeys(q, func() { f.readLinearizably(q) })
	case q.req.Follower:
		q.use().ReadHere(q)
	case q.req.LockQuery != nil:
		f.LeaderRead(q.replica, &lockScan{request: q})
	default:
		f.readLinearizably(q)
	}
}

func (f *Front) readLinearizably(q *request) {
	if q.req.Follower {
		q.use().ReadHere(q)
	} else {
		f.LeaderRead(q.replica, q)
	}
}

// Read implements replica.Reader. It runs off the event loop.
func (q *request) Read(m *machine.Machine) (size int) {
	if !q.req.Stale && q.blocked(m) {
		return replica.Blocked
	}
	q.observeRead(m)
	q.lastDeleted = max(m.LastDelete(), 1) // Clients take 0 for a node that does not report it.
	if q.req.Kind == kvpb.RequestKind_SCAN {
		q.pairs, q.more, q.err = m.Scan(q.req.ScanPrefix, q.req.ScanAfter, q.pageLimit(), q.cfg.Requests.PageBytes)
		q.notePage()
		for i := range q.pairs {
			size += len(q.pairs[i].Key) + len(q.pairs[i].Value)
		}
		return size
	}
	q.values = make([]machine.OpResult, len(q.req.Ops))
	if slices.ContainsFunc(q.req.Ops, isRangeCheck) {
		if q.err = m.CheckRanges(opsOf(q.req), q.values); q.err != nil {
			return size
		}
	}
	for i, op := range q.req.Ops {
		if isRangeCheck(op) {
			continue
		}
		if q.values[i], q.err = m.Get(op.Key); q.err != nil {
			return size
		}
		size += len(q.values[i].Value)
		if op.Kind != kvpb.OpKind_GET_TTL {
			continue
		}
		if m.Level() < ttlRequirement.level {
			q.levelTooLow = uint32(m.Level())
		} else if q.values[i].TTL, q.err = m.TTL(op.Key); q.err != nil {
			return size
		}
	}
	return size
}

// blocked reports whether a prepared transaction may have changed a key that the request reads.
func (q *request) blocked(m *machine.Machine) bool {
	if m.Txns().Prepared == 0 {
		return false
	}
	if q.req.Kind == kvpb.RequestKind_SCAN {
		return m.ScanBlocked(q.req.ScanPrefix)
	}
	// A shared lock does not change a key, but it would block the commit that a reservation is for.
	reserves := q.req.Reservation != 0 && !q.req.ReservationRelease
	return slices.ContainsFunc(q.req.Ops, func(op *kvpb.Op) bool { return readBlocked(m, op) || reserves && m.WriteBlocked(op.Key) })
}

// ReadDone implements replica.Reader.
func (q *request) ReadDone(index uint64) {
	if q.respondToRangeRead(index) || q.readFailed() {
		return
	}
	if q.levelTooLow != 0 {
		q.rejectLevel(ttlRequirement, uint64(q.levelTooLow))
		return
	}
	if err := q.checkTagSupport(); err != nil {
		q.rejectInvalid(err)
		return
	}
	q.ageTTLs()
	resp := &kvpb.Response{
		Code: kvpb.Code_OK, Index: index, Results: wireResults(q.values), Pairs: wirePairs(q.pairs), More: q.more, Erased: q.lastDeleted,
		Contended: q.reservations.contended(q),
	}
	if q.req.Stale {
		resp.LagMs = uint64(q.replica.Lag(q.Host.Now()) / time.Millisecond)
	}
	q.respond(resp)
}

// ReadDropped implements replica.Reader.
func (q *request) ReadDropped(why replica.Drop) { q.dropped(why) }

// readFailed reports whether the read ended with an error, and if so responds to the request.
func (q *request) readFailed() bool {
	if errors.Is(q.err, machine.ErrRestoring) {
		q.reject(kvpb.Code_UNAVAILABLE, restoringMessage)
	} else if q.err != nil {
		q.rejectUnreadable(kvpb.Code_UNAVAILABLE)
	}
	return q.err != nil
}

// rejectUnreadable responds to a request whose read of the engine has failed.
func (q *request) rejectUnreadable(code kvpb.Code) {
	r, err := q.replica, q.err
	q.reject(code, fmt.Sprintf("node %d could not read its storage: %v", q.cfg.ID, err))
	q.Run.ReadFailed(fmt.Errorf("reading the storage engine: %w", err))
	if r != nil {
		r.Membership().NoteUnreadable()
	}
}

// pageLimit returns the maximum number of items in the response to a scan.
func (q *request) pageLimit() int {
	if n := int(q.req.ScanLimit); n > 0 {
		return min(n, q.cfg.Requests.PagePairs)
	}
	return q.cfg.Requests.PagePairs
}

// notePage reports the limit of the node that has ended a page of pairs, if there is one.
func (q *request) notePage() {
	l := &q.cfg.Requests
	l.Observer.If(limit.PagePairs, q.more && len(q.pairs) == l.PagePairs)
	l.Observer.If(limit.PageBytes, q.more && len(q.pairs) < q.pageLimit())
}

func wirePairs(pairs []machine.Pair) []*kvpb.Pair {
	if len(pairs) == 0 {
		return nil
	}
	backing := make([]kvpb.Pair, len(pairs))
	out := make([]*kvpb.Pair, len(pairs))
	for i := range pairs {
		b := &backing[i]
		b.Key, b.Value, b.Version = pairs[i].Key, pairs[i].Value, pairs[i].Version
		out[i] = b
	}
	return out
}

func wireResults(ops []machine.OpResult) []*kvpb.OpResult {
	if len(ops) == 0 {
		return nil
	}
	backing := make([]kvpb.OpResult, len(ops))
	out := make([]*kvpb.OpResult, len(ops))
	for i := range ops {
		b := &backing[i]
		b.Found, b.Applied, b.Version, b.Value = ops[i].Found, ops[i].Applied, ops[i].Version, ops[i].Value
		b.TtlMs, b.Count = uint64(ops[i].TTL/time.Millisecond), ops[i].Count
		out[i] = b
	}
	return out
}
