package front

import (
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/txn"
	"github.com/holdfastdb/holdfast/kv/txn/reserve"
)

// isRangeDelete reports whether a request deletes a range, provided that it is valid.
func isRangeDelete(req *kvpb.Request) bool {
	writes := req.Kind == kvpb.RequestKind_WRITE || req.Kind == kvpb.RequestKind_TXN
	return writes && len(req.Ops) == 1 && req.Ops[0].GetKind() == kvpb.OpKind_DELETE_RANGE
}

// limitRangeDelete gives a range delete among ops the node's limit. The limit is part of the log
// entry, so replicas need not agree on it.
func (q *request) limitRangeDelete(ops []kvop.Op) {
	if op := kvop.RangeDelete(ops); op != nil {
		op.RangeArgs.FewerThan = uint64(q.cfg.Txn.DeletedKeys) + 1
	}
}

// explainRangeDelete completes the response to a range delete that was not applied.
func (q *request) explainRangeDelete(resp *kvpb.Response) {
	switch resp.Code {
	case kvpb.Code_CONDITION_FAILED:
		q.cfg.Txn.Observer.Reached(limit.DeletedKeys)
		resp.Message = kvop.TooManyDeletedKeys(q.cfg.Txn.DeletedKeys)
	case kvpb.Code_INVALID: // The request is valid, so a participant has not reached the level yet.
		resp.Code = kvpb.Code_ABORTED
		resp.Message = "a partition is about to reach the feature level of the cluster: send the request again with another sequence number"
	default:
	}
}

// reserveForDelete reserves the range of a range delete within one partition, and then calls
// propose. Otherwise the key locks of ever new transactions could block it forever.
func (v *reservations) reserveForDelete(q *request, propose func()) {
	v.rangeDeletes++
	q.req.Reservation = v.rangeDeletes << 1 // clients and coordinators choose odd IDs
	ticket := reserve.Ticket{ID: q.req.Reservation, Since: v.node.Host.WallNow(), Hold: txn.RangeDeleteHold}
	v.reserveUnlocked(ticket, q.replica, kvop.WireRange(q.req.Ops[0]), propose)
}

// reserveUnlocked reserves a range, and calls ready once it could be deleted without waiting for a
// prepared transaction, or when it has given up.
func (v *reservations) reserveUnlocked(ticket reserve.Ticket, r *replica.Replica, keys kvop.Range, ready func()) {
	v.claimUnlocked(ticket, r, reserve.Span{From: string(keys.From), To: string(keys.To), Deleted: true}, &unlockWaiter{
		locked: func(m *machine.Machine) bool { return m.RangeDeleteBlocked(keys) }, done: ready,
	})
}
