package work_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/machine"
)

var keyspaceName = []byte("k")

// filledRevision is the revision at which a keyspace has the keys a0 to aN, with lease 1.
const filledRevision = 2

func (r *run) encode(m proto.Message) []byte {
	encoded, err := proto.Marshal(m)
	require.NoError(r.t, err)
	return encoded
}

func (r *run) addToKeyspace(c *etcdpb.Command) {
	r.add(machine.Command{Kind: machine.CmdKeyspace, Keyspace: &machine.KeyspacePart{Name: keyspaceName, Request: r.encode(c)}})
}

func (r *run) requireSuccess(encoded []byte) {
	var reply etcdpb.Reply
	require.NoError(r.t, proto.Unmarshal(encoded, &reply))
	require.True(r.t, reply.Failure == etcdpb.Failure_SUCCESS, "%q: %v", r.drawn, reply.Failure)
}

// nested returns a transaction of three levels, which can have thousands of operations.
func nested(ops []*etcdpb.RequestOp) *etcdpb.Command {
	for range 3 {
		var parents []*etcdpb.RequestOp
		for part := range slices.Chunk(ops, 32) {
			parents = append(parents, &etcdpb.RequestOp{RequestTxn: &etcdpb.TxnRequest{Success: part}})
		}
		ops = parents
	}
	return &etcdpb.Command{Op: ops[0]}
}

// keyspaceEntries applies one batch of large transactions, small requests and changes of leases.
func keyspaceEntries(r *run) {
	r.addToKeyspace(&etcdpb.Command{Grant: &etcdpb.LeaseGrantRequest{ID: 1, TTL: 1000}})
	r.addToKeyspace(nested(r.puts("a", 1)))
	r.startCounting()
	for range 1 + r.IntN(2) {
		switch r.draw("transaction", "flat transaction", "entries", "reused lease", "expiring leases") {
		case "transaction":
			r.addToKeyspace(nested(slices.Concat(r.keyspaceOps(), r.keyspaceOps(), r.keyspaceOps())))
		case "flat transaction":
			txn := &etcdpb.TxnRequest{Success: slices.Concat(r.keyspaceOps(), r.keyspaceOps(), r.keyspaceOps())}
			r.addToKeyspace(&etcdpb.Command{Op: &etcdpb.RequestOp{RequestTxn: txn}})
		case "entries":
			for _, op := range slices.Concat(r.keyspaceOps(), r.keyspaceOps()) {
				r.addToKeyspace(&etcdpb.Command{Op: op})
			}
		case "reused lease":
			for _, put := range r.puts("r", 1) {
				r.addToKeyspace(&etcdpb.Command{Revoke: &etcdpb.LeaseRequest{ID: 1}})
				r.addToKeyspace(&etcdpb.Command{Grant: &etcdpb.LeaseGrantRequest{ID: 1, TTL: 1000}})
				r.addToKeyspace(&etcdpb.Command{Op: put})
			}
		case "expiring leases":
			for i, put := range r.puts("e", 0) {
				id := int64(len(r.drawn)*r.n + i)
				put.RequestPut.Lease = id
				r.addToKeyspace(&etcdpb.Command{Grant: &etcdpb.LeaseGrantRequest{ID: id, TTL: 2}})
				r.addToKeyspace(&etcdpb.Command{Op: put})
			}
			for range 10 {
				r.add(machine.Command{Kind: machine.CmdAdvanceLeaseTime, Seq: uint64(time.Second)})
			}
		}
	}
	for _, res := range r.apply() {
		for _, op := range res.Ops {
			r.requireSuccess(op.Value)
		}
	}
	watches := r.draw("no watches", "watch each key", "watch small ranges")
	if watches == "no watches" {
		return
	}
	for i := range r.n {
		changes := &etcdpb.ChangesRequest{Key: key("a", i), From: &etcdpb.Position{Revision: filledRevision + 1}}
		if watches == "watch small ranges" {
			changes.RangeEnd = key("a", i+4)
		}
		answer, err := r.machine.QueryKeyspace(keyspaceName, r.encode(&etcdpb.Query{Changes: changes}), math.MaxInt)
		require.NoError(r.t, err)
		r.requireSuccess(answer.Reply)
	}
}

func (r *run) puts(prefix string, lease int64) (ops []*etcdpb.RequestOp) {
	for i := range r.n {
		ops = append(ops, &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: key(prefix, i), Value: []byte("v"), Lease: lease}})
	}
	return ops
}

// keyspaceOps returns one operation on all keys, or one on the range of each key.
func (r *run) keyspaceOps() (ops []*etcdpb.RequestOp) {
	kind := r.draw("put", "delete", "delete", "range", "old range", "old range", "compare")
	if kind == "put" {
		return r.puts(fmt.Sprint("p", len(r.drawn)), r.Int64N(2))
	}
	width := 1
	if r.draw("each", "all") == "all" {
		width = r.n
	}
	limit := r.Int64N(2)
	order := etcdpb.RangeRequest_SortOrder(r.IntN(3))
	previous := r.IntN(2) == 0
	for i := 0; i < r.n; i += width {
		from, to := key("a", i), key("a", i+width)
		op := &etcdpb.RequestOp{}
		switch kind {
		case "delete":
			op.RequestDeleteRange = &etcdpb.DeleteRangeRequest{Key: from, RangeEnd: to, PrevKv: previous}
		case "range":
			op.RequestRange = &etcdpb.RangeRequest{Key: from, RangeEnd: to, Limit: limit, SortOrder: order}
		case "old range":
			op.RequestRange = &etcdpb.RangeRequest{Key: from, RangeEnd: to, Limit: limit, Revision: filledRevision}
		case "compare":
			op.RequestTxn = &etcdpb.TxnRequest{Compare: []*etcdpb.Compare{{Key: from, RangeEnd: to, Target: etcdpb.Compare_VALUE, Value: []byte("v")}}}
		}
		ops = append(ops, op)
	}
	return ops
}

// keyspaceList reads all keys in pages, as Kubernetes does, while keys are created and deleted.
// Each page has the count of all remaining keys.
func keyspaceList(r *run) {
	const pageKeys, shortQuery = 16, 8
	r.addToKeyspace(nested(r.puts("a", 0)))
	revision := int64(filledRevision)
	switch r.draw("current", "old", "after deletions") {
	case "old":
		r.addToKeyspace(nested(r.puts("a", 0)))
	case "after deletions":
		r.addToKeyspace(nested(r.puts("a000000-", 0)))
		r.addToKeyspace(nested(r.puts("b", 0)))
		for _, prefix := range []string{"a000000-", "b"} {
			all := &etcdpb.DeleteRangeRequest{Key: key(prefix, 0), RangeEnd: key(prefix, r.n)}
			r.addToKeyspace(&etcdpb.Command{Op: &etcdpb.RequestOp{RequestDeleteRange: all}})
		}
		revision += 4
	}
	changing := r.draw("quiet", "changing") == "changing"
	r.startCounting()
	for listed := 0; listed < r.n; listed += pageKeys {
		page := &etcdpb.RangeRequest{Key: key("a", listed), RangeEnd: []byte("c"), Limit: pageKeys, Revision: revision}
		query := r.encode(&etcdpb.Query{Page: page})
		answer, err := r.machine.QueryKeyspace(keyspaceName, query, shortQuery)
		require.NoError(r.t, err)
		view := answer.View
		answer, err = view.Query(keyspaceName, query, nil)
		require.NoError(r.t, errors.Join(err, view.Close()))
		var reply etcdpb.Reply
		require.NoError(r.t, proto.Unmarshal(answer.Reply, &reply))
		require.EqualValues(r.t, r.n-listed, reply.Op.GetResponseRange().GetCount())
		if changing {
			r.addToKeyspace(&etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: key("b", listed)}}})
			r.addToKeyspace(&etcdpb.Command{Op: &etcdpb.RequestOp{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: key("a", r.n-1-listed)}}})
			r.apply()
		}
	}
}
