package core

import (
	"math"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// message holds a request together with its first operation, so that they take one allocation.
type message struct {
	req kvpb.Request
	op  kvpb.Op
	ops [1]*kvpb.Op
}

// request returns the wire form of the operation's current attempt.
func (o *op) request(cluster uint64) *kvpb.Request {
	m := &message{}
	r := &m.req
	r.Id = o.cur.id
	if o.role == roleTable {
		r.Kind = kvpb.RequestKind_TABLE
		return r
	}
	r.Partition, r.ClusterId = o.group.id, cluster
	if o.spec.lockQuery != nil {
		r.LockQuery, r.ScanPrefix = o.spec.lockQuery, o.spec.Prefix
	}
	o.spec.Reservation.fill(r)
	switch {
	case o.role == roleOpenSession:
		r.Kind = kvpb.RequestKind_OPEN_SESSION
		return r
	case o.role == roleKeepAlive:
		r.Kind, r.Session, r.Acked = kvpb.RequestKind_KEEP_ALIVE, o.session, o.group.sess.acked
		r.Ticket = o.group.sess.ticket
		return r
	case o.listCall != nil:
		r.Kind, r.Range = o.listCall.kind, &o.listCall.args
		return r
	case o.spec.Kind == Scan:
		r.Kind, r.Stale, r.Follower = kvpb.RequestKind_SCAN, o.spec.Stale, o.spec.Follower
		r.ScanPrefix, r.ScanAfter, r.ScanLimit = o.spec.Prefix, o.pageStart.after, uint32(o.spec.Limit)
		return r
	case o.spec.Kind == Watch:
		w := o.spec.Watch
		r.Kind, r.WatchKeys, r.ScanPrefix = kvpb.RequestKind_WATCH, w.Keys, w.Prefix
		r.WatchAfter, r.WatchWaitMs, r.WatchCredit = w.After, uint32(w.Wait/time.Millisecond), uint32(w.Credit)
		return r
	case o.spec.Kind.isKeyspace():
		return o.fillKeyspace(m)
	case o.read && !o.txn:
		r.Kind, r.Stale, r.Follower = kvpb.RequestKind_READ, o.spec.Stale, o.spec.Follower
	default:
		r.Kind, r.User = kvpb.RequestKind_WRITE, o.spec.LeaseUser
		if o.txn && o.group.id != 0 { // an unsharded cluster has no coordinator partition
			r.Kind = kvpb.RequestKind_TXN
		}
		if o.seq != 0 {
			r.Session, r.Seq, r.Acked, r.Ticket = o.session, o.seq, o.group.sess.acked, o.group.sess.ticket
		}
	}
	if o.spec.Kind != Batch {
		s := &o.spec
		fillOp(&m.op, s.Kind, s.Key, s.Value, s.ExpectVersion, s.ExpectValue)
		m.op.Delta, m.op.ExpireIf = s.Delta, uint32(s.ExpireIf)
		setExpiry(&m.op, s.Lease, s.TTL)
		selectTTLVariant(&m.op, s.KeepTTL, s.ReadTTL)
		if s.Kind == DeleteRange {
			fillRangeDelete(&m.op, s.List)
		}
		m.ops[0] = &m.op
		r.Ops = m.ops[:]
		return r
	}
	r.Ops = wireOps(o.spec.Items, o.spec.KeepTTL, o.spec.ReadTTL)
	return r
}

// fillOp sets the kind and the key of p, and the value and the condition if the kind has them.
func fillOp(p *kvpb.Op, kind Kind, key, value []byte, expectVersion uint64, expectValue []byte) {
	row := kind.traits()
	p.Kind, p.Key = row.op.Wire(false), key
	if row.op.UsesValue() {
		p.Value = value
	}
	switch row.cond {
	case kvop.CondVersion:
		p.Cond, p.CondVersion = kvpb.Condition_VERSION_IS, expectVersion
	case kvop.CondValue:
		p.Cond, p.CondValue = kvpb.Condition_VALUE_IS, expectValue
	case kvop.CondAbsent:
		p.Cond = kvpb.Condition_ABSENT
	}
}

// setExpiry sets the lease and the TTL of p. A put that expires has its own wire kind, so that an
// older node rejects it instead of ignoring these fields.
func setExpiry(p *kvpb.Op, lease uint64, ttl time.Duration) {
	if lease == 0 && ttl == 0 {
		return
	}
	p.Lease, p.TtlMs = lease, uint64((ttl+time.Millisecond-1)/time.Millisecond)
	if ttl < 0 {
		p.TtlMs = math.MaxUint64 // the node rejects this, whereas 0 would mean no expiry
	}
	if p.Kind == kvpb.OpKind_PUT {
		p.Kind = kvpb.OpKind_LEASED_PUT
	}
}

// selectTTLVariant switches p to the wire kind that preserves or returns the key's TTL, if there is
// one. A put with its own TTL or lease has no such variant.
func selectTTLVariant(p *kvpb.Op, keepTTL, readTTL bool) {
	if keepTTL || readTTL {
		kind, _ := kvop.KindOf(p.Kind)
		p.Kind = kind.Wire(keepTTL && kind.Writes() || readTTL && kind.ReadOnly())
	}
}
