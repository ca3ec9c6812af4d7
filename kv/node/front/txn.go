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
	case !q.checkLevel(requirement{feature.LevelTxn, "a transaction that spans partitions"}):
		return
	}
	for i, p := range parts {
		c := machine.Command{Kind: machine.CmdPrepare, Ops: p.Ops}
		if i == 0 {
			c.Kind = machine.CmdCommit
		}
		need := requirement{c.Level(), "a transaction that uses TTLs across partitions"}
		if need.level > feature.LevelTxn && !q.checkLevel(need) {
			return
		}
	}
	t := txn.Txn{Session: q.req.Session, Seq: q.req.Seq, Acked: q.req.Acked, Parts: parts}
	f.Transactions.manager.Begin(t, &txnWriter{q, order})
}

// split groups the operations of a transaction by partition. The coordinator partition comes first,
// followed by the participants in ascending order. For each operation in that sequence, order holds
// its position in the request.
func (q *request) split() (parts []txn.Part, order []int, err error) {
	coordinator := q.replica.Group()
	groups := make([]raft.GroupID, len(q.req.Ops))
	for i, op := range q.req.Ops {
		groups[i] = coordinator
		if q.cfg.sharded() {
			groups[i] = raft.GroupID(q.Directory.Table().Cluster.Partition(op.Key))
		}
		if kind, _ := kvop.KindOf(op.Kind); kind.UsesLease() && op.Lease != 0 && groups[i] != coordinator {
			return nil, nil, fmt.Errorf("key %q uses a lease, so it must be in the transaction's coordinator partition (%d), but it is in partition %d",
				op.Key, coordinator, groups[i])
		}
		order = append(order, i)
	}
	rank := func(i int) raft.GroupID {
		if groups[i] == coordinator {
			return 0
		}
		return groups[i]
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(rank(a), rank(b)) })
	if groups[order[0]] != coordinator {
		return nil, nil, fmt.Errorf("no key of the transaction is in its coordinator partition (%d)", coordinator)
	}
	if size := writeBytes(q.req); size > maxTxnBytes {
		return nil, nil, fmt.Errorf("the transaction has %d bytes, the limit is %d", size, maxTxnBytes)
	}
	ops := opsOf(q.req)
	for _, i := range order {
		if len(parts) == 0 || parts[len(parts)-1].Group != groups[i] {
			parts = append(parts, txn.Part{Group: groups[i]})
		}
		p := &parts[len(parts)-1]
		p.Ops = append(p.Ops, ops[i])
	}
	return parts, order, nil
}

// txnWriter receives the outcome of a transaction, and puts its results back into the order of the
// request.
type txnWriter struct {
	q     *request
	order []int
}

// Written implements replica.Writer.
func (w *txnWriter) Written(res *machine.Result) {
	out := *res
	if len(res.Ops) == len(w.order) {
		out.Ops = make([]machine.OpResult, len(w.order))
		for i, position := range w.order {
			out.Ops[position] = res.Ops[i]
		}
	}
	w.q.Written(&out)
}

// WriteDropped implements replica.Writer.
func (w *txnWriter) WriteDropped(why replica.Drop) { w.q.dropped(why) }
