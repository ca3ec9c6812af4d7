package core

import (
	"math"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// message allocates a request and its first operation together.
type message struct {
	req kvpb.Request
	op  kvpb.Op
	ops [1]*kvpb.Op
}

// request is the wire form of the operation's current attempt.
func (c *Core) request(o *op) *kvpb.Request {
	m := &message{}
	r := &m.req
	r.Id = o.cur.id
	if o.role == roleTable {
		r.Kind = kvpb.RequestKind_TABLE
		return r
	}
	r.Partition, r.ClusterId = o.group.id, c.routes.cluster
	switch {
	case o.role == roleOpenSession:
		r.Kind = kvpb.RequestKind_OPEN_SESSION
		return r
	case o.role == roleKeepAlive:
		r.Kind, r.Session, r.Acked = kvpb.RequestKind_KEEP_ALIVE, o.session, o.group.sess.acked
		r.Ticket = o.group.sess.ticket
		return r
	case o.spec.Kind == Scan:
		r.Kind, r.Stale, r.Follower = kvpb.RequestKind_SCAN, o.spec.Stale, o.spec.Follower
		r.ScanPrefix, r.ScanAfter, r.ScanLimit = o.spec.Prefix, o.from.after, uint32(o.spec.Limit)
		return r
	case o.spec.Kind == Watch:
		w := o.spec.Watch
		r.Kind, r.WatchKeys, r.ScanPrefix = kvpb.RequestKind_WATCH, w.Keys, w.Prefix
		r.WatchAfter, r.WatchWaitMs, r.WatchCredit = w.After, uint32(w.Wait/time.Millisecond), uint32(w.Credit)
		return r
	case o.read && !o.txn:
		r.Kind, r.Stale, r.Follower = kvpb.RequestKind_READ, o.spec.Stale, o.spec.Follower
	default:
		r.Kind = kvpb.RequestKind_WRITE
		if o.txn {
			r.Kind = kvpb.RequestKind_TXN
		}
		if o.seq != 0 {
			r.Session, r.Seq, r.Acked, r.Ticket = o.session, o.seq, o.group.sess.acked, o.group.sess.ticket
		}
	}
	if o.spec.Kind != Batch {
		s := &o.spec
		fillOp(&m.op, s.Kind, s.Key, s.Value, s.ExpectVersion, s.ExpectValue)
		extend(&m.op, s.Delta, s.Lease, s.TTL)
		useTTL(&m.op, s.KeepTTL, s.ReadTTL, s.ExpireIf)
		m.ops[0] = &m.op
		r.Ops = m.ops[:]
		return r
	}
	ops := make([]kvpb.Op, len(o.spec.Items))
	r.Ops = make([]*kvpb.Op, len(ops))
	for i := range ops {
		it := &o.spec.Items[i]
		fillOp(&ops[i], it.Kind, it.Key, it.Value, it.ExpectVersion, it.ExpectValue)
		extend(&ops[i], it.Delta, it.Lease, it.TTL)
		useTTL(&ops[i], it.KeepTTL || o.spec.KeepTTL, it.ReadTTL || o.spec.ReadTTL, it.ExpireIf)
		r.Ops[i] = &ops[i]
	}
	return r
}

func fillOp(p *kvpb.Op, kind Kind, key, value []byte, expectVersion uint64, expectValue []byte) {
	p.Key = key
	switch kind {
	case Get:
		p.Kind = kvpb.OpKind_GET
		return
	case Delete:
		p.Kind = kvpb.OpKind_ERASE
		return
	case Increment:
		p.Kind = kvpb.OpKind_INCREMENT
		return
	case Expire:
		p.Kind = kvpb.OpKind_EXPIRE
		return
	case RequireVersion:
		p.Kind, p.Cond, p.CondVersion = kvpb.OpKind_GET, kvpb.Condition_VERSION_IS, expectVersion
		return
	case RequireValue:
		p.Kind, p.Cond, p.CondValue = kvpb.OpKind_GET, kvpb.Condition_VALUE_IS, expectValue
		return
	case RequireAbsent:
		p.Kind, p.Cond = kvpb.OpKind_GET, kvpb.Condition_ABSENT
		return
	case BeginLease, KeepLease, EndLease:
		p.Kind = kvpb.OpKind_LEASE + kvpb.OpKind(kind-BeginLease)
		return
	case CASVersion:
		p.Cond, p.CondVersion = kvpb.Condition_VERSION_IS, expectVersion
	case CASValue:
		p.Cond, p.CondValue = kvpb.Condition_VALUE_IS, expectValue
	case PutIfAbsent:
		p.Cond = kvpb.Condition_ABSENT
	}
	p.Kind, p.Value = kvpb.OpKind_PUT, value
}

// extend adds what needs a newer node. A put that ends has a kind of its own, since an older node
// would ignore that.
func extend(p *kvpb.Op, delta int64, lease uint64, ttl time.Duration) {
	if p.Delta = delta; lease == 0 && ttl == 0 {
		return
	}
	p.Lease, p.TtlMs = lease, uint64((ttl+time.Millisecond-1)/time.Millisecond)
	if ttl < 0 {
		p.TtlMs = math.MaxUint64 // refused; rounded to 0 it would mean for good
	}
	if p.Kind == kvpb.OpKind_PUT {
		p.Kind = kvpb.OpKind_LEASED_PUT
	}
}

// useTTL gives operations that keep or read the time of a key their kinds, for the same reason. A
// put with a time or lease of its own keeps none.
func useTTL(p *kvpb.Op, keep, read bool, cond ExpireIf) {
	switch p.ExpireIf = uint32(cond); {
	case keep && p.Kind == kvpb.OpKind_PUT:
		p.Kind = kvpb.OpKind_PUT_KEEP_TTL
	case keep && p.Kind == kvpb.OpKind_INCREMENT:
		p.Kind = kvpb.OpKind_INCREMENT_KEEP_TTL
	case read && p.Kind == kvpb.OpKind_GET:
		p.Kind = kvpb.OpKind_GET_TTL
	}
}
