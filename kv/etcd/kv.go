package etcd

import (
	"context"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// apply executes a put, a deletion or a transaction.
func (c *call) apply(ctx context.Context, op *etcdpb.RequestOp) (*etcdpb.ResponseOp, *etcdpb.ResponseHeader, error) {
	err := failureError(keyspace.Check(op, c.cfg.Requests.TxnOps))
	if err != nil {
		return nil, nil, err
	}
	var r reply
	check := func(p *auth.Permit) error { return c.checkOp(p, op) }
	if txn := op.RequestTxn; txn != nil && keyspace.ReadOnly(txn) {
		r, err = c.readNearby(ctx, &etcdpb.Query{Txn: txn}, check)
	} else {
		r, err = c.writeWithLeases(ctx, &etcdpb.Command{Op: op}, check)
	}
	return r.GetOp(), c.header(r.GetRevision()), err
}

func (c *call) put(ctx context.Context, req *etcdpb.PutRequest) (*etcdpb.PutResponse, error) {
	result, header, err := c.apply(ctx, &etcdpb.RequestOp{RequestPut: req})
	return &etcdpb.PutResponse{Header: header, PrevKv: result.GetResponsePut().GetPrevKv()}, err
}

func (c *call) deleteRange(ctx context.Context, req *etcdpb.DeleteRangeRequest) (*etcdpb.DeleteRangeResponse, error) {
	result, header, err := c.apply(ctx, &etcdpb.RequestOp{RequestDeleteRange: req})
	resp := result.GetResponseDeleteRange()
	return &etcdpb.DeleteRangeResponse{Header: header, Deleted: resp.GetDeleted(), PrevKvs: resp.GetPrevKvs()}, err
}

func (c *call) txn(ctx context.Context, req *etcdpb.TxnRequest) (*etcdpb.TxnResponse, error) {
	result, header, err := c.apply(ctx, &etcdpb.RequestOp{RequestTxn: req})
	resp := result.GetResponseTxn()
	return &etcdpb.TxnResponse{Header: header, Succeeded: resp.GetSucceeded(), Responses: resp.GetResponses()}, err
}

func (c *call) compact(ctx context.Context, req *etcdpb.CompactionRequest) (*etcdpb.HeaderResponse, error) {
	r, err := c.write(ctx, &etcdpb.Command{Compact: req}, c.allKeys(auth.Write))
	return &etcdpb.HeaderResponse{Header: c.header(r.GetRevision())}, err
}
