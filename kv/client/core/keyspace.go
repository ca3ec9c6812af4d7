package core

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// isKeyspace reports whether operations of this kind go to a keyspace.
func (k Kind) isKeyspace() bool { return k == KeyspaceWrite || k == KeyspaceRead }

// keyspaceWait returns how long the node may wait before it responds to a KeyspaceRead.
func (o *Op) keyspaceWait() time.Duration {
	if o.Kind == KeyspaceRead {
		return o.TTL
	}
	return 0
}

// fillKeyspace completes the request of an operation on a keyspace.
func (o *op) fillKeyspace(m *message) *kvpb.Request {
	r := &m.req
	m.op.Key, m.op.Value, m.ops[0] = o.spec.Key, o.spec.Value, &m.op
	r.Kind, r.Ops = kvpb.RequestKind_KEYSPACE_READ, m.ops[:]
	switch wait := o.spec.keyspaceWait(); {
	case !o.read:
		r.Kind = kvpb.RequestKind_KEYSPACE_WRITE
		if o.seq != 0 {
			r.Session, r.Seq, r.Acked, r.Ticket = o.session, o.seq, o.group.sess.acked, o.group.sess.ticket
		}
	case o.spec.Limit < 0:
		r.Ops = nil
	case wait > 0:
		r.Kind, r.WatchWaitMs = kvpb.RequestKind_KEYSPACE_WAIT, uint32(wait/time.Millisecond)
	default:
		r.Stale = o.spec.Stale
		r.Follower = o.spec.Follower
	}
	return r
}

// checkKeyspace only keeps the request within the limit of a message. The node checks the rest.
func (v *validator) checkKeyspace(o *Op) string {
	needsLeader := o.Kind == KeyspaceWrite || o.Limit < 0 || o.keyspaceWait() > 0
	switch {
	case needsLeader && (o.Stale || o.Follower):
		return "this request to a keyspace must go to the leader"
	case len(o.Key)+len(o.Value) > maxBatchBytes:
		return "a request to a keyspace must fit into a message"
	}
	return ""
}
