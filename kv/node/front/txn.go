package front

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/txn"
	"github.com/holdfastdb/holdfast/raft"
)

// maxTxnBytes limits the size of a transaction's keys and values.
const maxTxnBytes = raft.MaxEntryBytes / 4

func checkTxn(req *kvpb.Request, limits *machine.Limits) error {
	if req.Session == 0 || req.Seq == 0 || req.Partition == 0 {
		return errors.New("a transaction needs a partition, a session in that partition, and a sequence number of at least 1")
	}
	return checkOps(req, limits)
}

// transact handles TXN. The request's partition becomes the coordinator partition.
func (f *Front) transact(q *request) {
	q.dropUserBelowQuotas()
	parts, order, err := q.split()
	switch {
	case err != nil:
		q.rejectInvalid(err)
		return
	case len(parts) == 1: // Within one partition, a transaction is an ordinary write.
		f.write(q)
		return
	case !q.checkOpCountLevel():
		return
	case slices.ContainsFunc(q.req.Ops, usesRange) && !q.checkLevel(opsRequire(q.req)):
		return
	case !q.checkLevel(requirement{feature.LevelTxn, "a transaction that spans partitions"}):
		return
	}
	for i, p := range parts {
		c := machine.Command{Kind: machine.CmdPrepare, Ops: p.Ops}
		if i == 0 {
			c.Kind = machine.CmdCommit
		}
		need := requirement{c.Level(), "a transaction that uses TTLs or leases across partitions"}
		if need.level > feature.LevelTxn && !q.checkLevel(need) {
			return
		}
	}
	t := txn.Txn{Session: q.req.Session, Seq: q.req.Seq, Acked: q.req.Acked, Parts: parts, Ticket: ticketOf(q.req)}
	begin := func() {
		if q.Space.AnyShort() {
			q.checkSpace(t.Parts, func() { f.Transactions.manager.Begin(t, &txnWriter{q, order}) })
			return
		}
		f.Transactions.manager.Begin(t, &txnWriter{q, order})
	}
	if f.txns.admitWrite(q) {
		begin()
	} else {
		f.txns.delay(q, begin)
	}
}

// placedOp is an operation of a transaction in its partition. An operation on a range becomes one
// such operation in each partition that can have keys of the range.
type placedOp struct {
	group raft.GroupID
	// position is the position of the operation in the request.
	position int
}

// place assigns the operations of a transaction to partitions.
func (q *request) place() (placed []placedOp, err error) {
	coordinator, size := q.replica.Group(), writeBytes(q.req)
	for i, op := range q.req.Ops {
		first, last := uint64(coordinator), uint64(coordinator)
		switch {
		case !q.cfg.sharded():
		case usesRange(op):
			first, last = rangePartitions(&q.Directory.Table().Cluster, kvop.WireRange(op))
			if err := checkDigestsWithin(op, first, last); err != nil {
				return nil, err
			}
			size += int(last-first+1) * (len(op.Key) + len(op.RangeEnd))
		default:
			first = uint64(q.Directory.Table().Cluster.Partition(op.Key))
			last = first
		}
		if kind, _ := kvop.KindOf(op.Kind); kind.UsesLease() && !kind.Writes() && first != uint64(coordinator) {
			return nil, fmt.Errorf("key %q is for a %v, so it must be in the transaction's coordinator partition (%d), but it is in partition %d",
				op.Key, kind, coordinator, first)
		}
		for g := first; g <= last; g++ {
			placed = append(placed, placedOp{raft.GroupID(g), i})
		}
	}
	if size > maxTxnBytes {
		return nil, fmt.Errorf("the transaction has %d bytes, the limit is %d", size, maxTxnBytes)
	}
	return placed, nil
}

// split groups the operations of a transaction by partition. The coordinator partition comes first,
// followed by the participants in ascending order. order lists the operations in that sequence.
func (q *request) split() (parts []txn.Part, order []placedOp, err error) {
	if order, err = q.place(); err != nil {
		return nil, nil, err
	}
	coordinator := q.replica.Group()
	rank := func(op placedOp) raft.GroupID {
		if op.group == coordinator {
			return 0
		}
		return op.group
	}
	slices.SortStableFunc(order, func(a, b placedOp) int { return cmp.Compare(rank(a), rank(b)) })
	if order[0].group != coordinator {
		return nil, nil, fmt.Errorf("no key of the transaction is in its coordinator partition (%d)", coordinator)
	}
	ops := opsOf(q.req)
	q.limitRangeDelete(ops)
	for _, at := range order {
		if len(parts) == 0 || parts[len(parts)-1].Group != at.group {
			parts = append(parts, txn.Part{Group: at.group})
		}
		p, op := &parts[len(parts)-1], ops[at.position]
		if op.Kind == kvop.CheckRange {
			op = kvop.RangePart(q.req.Ops[at.position], uint64(at.group))
		}
		p.Ops = append(p.Ops, op)
	}
	return parts, order, nil
}

// txnWriter receives the outcome of a transaction, and puts its results back into the order of the
// request. An operation on a range fails if it fails in any partition, and its counts are added up.
type txnWriter struct {
	q     *request
	order []placedOp
}

// Written implements replica.Writer.
func (w *txnWriter) Written(res *machine.Result) {
	out := *res
	if len(res.Ops) == len(w.order) {
		out.Ops = make([]machine.OpResult, len(w.q.req.Ops))
		for i, at := range w.order {
			if earlier := out.Ops[at.position]; !earlier.CondFailed {
				out.Ops[at.position] = res.Ops[i]
				out.Ops[at.position].Count += earlier.Count
			}
		}
	}
	w.q.Written(&out)
}

// WriteDropped implements replica.Writer.
func (w *txnWriter) WriteDropped(why replica.Drop) { w.q.dropped(why) }
