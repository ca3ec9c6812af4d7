package front

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/limit"
)

// retries joins the copies of a write that has no response yet (NODE-37). The session would detect
// them too, but only after each has been replicated and synced, which is enough to keep a busy
// cluster overloaded. Exactly-once execution does not depend on this.
type retries struct {
	// pending has the writes without a response, by retryKey.
	pending map[uint64]*request
	count   uint64
}

// retryKey hashes the partition, the session and the sequence number. Every write is looked up, and
// maps are fastest with such a key. After a collision, a copy merely goes through the log.
func (q *request) retryKey() uint64 {
	const golden = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	return (uint64(q.replica.Group())*golden+q.req.Session)*golden + q.req.Seq
}

// join reports whether a write is a copy of a pending one. If so, it will get the same response.
func (r *retries) join(q *request) bool {
	first := r.pending[q.retryKey()]
	if first == nil {
		r.pending[q.retryKey()] = q
		q.joinable = true
		return false
	}
	if first.replica != q.replica || !leads(q.replica) || !sameWrite(first.req, q.req) {
		return false
	}
	r.count++
	if l := &q.cfg.Txn; l.Observer.If(limit.TxnWaiters, len(first.copies) >= l.Waiters) {
		// The client has stopped waiting for the oldest copy.
		first.copies[0].rejectOverloaded()
		first.copies = slices.Delete(first.copies, 0, 1)
	}
	first.copies = append(first.copies, q)
	return true
}

// sameWrite tells a retry from another request that wrongly uses the same sequence number.
func sameWrite(a, b *kvpb.Request) bool {
	if a.Session != b.Session || a.Seq != b.Seq || a.Kind != b.Kind || !bytes.Equal(a.ScanPrefix, b.ScanPrefix) {
		return false
	}
	return slices.EqualFunc(a.Ops, b.Ops, func(x, y *kvpb.Op) bool {
		return x.Kind == y.Kind && bytes.Equal(x.Key, y.Key) && bytes.Equal(x.Value, y.Value)
	})
}

// respond sends the response to a joinable write, and then to its copies. Clients rely on that
// order to tell a slow node from a lost request.
func (r *retries) respond(q *request, resp *kvpb.Response) {
	delete(r.pending, q.retryKey())
	if len(q.copies) == 0 {
		q.reply(resp)
		return
	}
	// A response belongs to its receiver, so it must be copied before it is sent.
	shared := shareResponse(resp)
	q.reply(resp)
	for _, c := range q.copies {
		if shared.Code == kvpb.Code_WINDOW_FULL && c.req.Acked > q.req.Acked {
			// This copy acknowledges more results, so it might have found room (MACH-19).
			c.rejectOverloaded()
			continue
		}
		c.respond(shareResponse(shared))
	}
}

// shareResponse returns the response to a copy of a write. The results are immutable, and may be
// large.
func shareResponse(r *kvpb.Response) *kvpb.Response {
	return &kvpb.Response{
		Code: r.Code, Message: r.Message, Reason: r.Reason, Duplicate: r.Duplicate || executed(r.Code),
		Index: r.Index, Session: r.Session, Results: r.Results, LockPlace: r.LockPlace,
		LeaderNode: r.LeaderNode, LeaderAddress: r.LeaderAddress, TableVersion: r.TableVersion,
	}
}

// rejectResentRead rejects the copy of a read while reads wait for their turn, and reports whether
// it has. Reads have no sequence numbers by which they could be joined.
func (f *Front) rejectResentRead(q *request) bool {
	if f.reads.waiting+f.staleReads.waiting+len(f.ranges.lane.waiting) == 0 && !f.ranges.lane.reading {
		return false
	}
	f.retries.count++
	q.respond(&kvpb.Response{
		Code: kvpb.Code_OVERLOADED, Reason: kvpb.Reason_ALREADY_QUEUED,
		Message: fmt.Sprintf("node %d is overloaded: the read is waiting for its turn", f.cfg.ID),
	})
	return true
}

// most returns the highest number of copies that wait for one write.
func (r *retries) most() (n int) {
	for _, q := range r.pending {
		n = max(n, len(q.copies))
	}
	return n
}
