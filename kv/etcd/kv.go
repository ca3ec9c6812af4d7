package etcd

import (
	"context"
	"errors"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// apply executes a put, a deletion or a transaction.
func (c *call) apply(ctx context.Context, op *etcdpb.RequestOp) (*etcdpb.ResponseOp, *etcdpb.ResponseHeader, error) {
	err := failureError(keyspace.Check(op, c.cfg.Requests.TxnOps))
	if err == nil {
		err = c.checkLeases(ctx, auth.Write, leasesOf(nil, op)...)
	}
	if err != nil {
		return nil, nil, err
	}
	var r reply
	check := func(p *auth.Permit) error { return c.checkOp(p, op) }
	if txn := op.RequestTxn; txn != nil && keyspace.ReadOnly(txn) {
		r, err = c.read(ctx, &etcdpb.Query{Txn: txn}, check)
	} else {
		r, err = c.write(ctx, &etcdpb.Command{Op: op}, check)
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

// readRange reads all pages of a range, and returns the response. It calls afterPage after each
// page but the last.
func (c *call) readRange(ctx context.Context, req *etcdpb.RangeRequest, afterPage func(*keyspace.Cursor) error) (*etcdpb.RangeResponse, error) {
	check := func(p *auth.Permit) error { return c.checkKeys(p, req.Key, req.RangeEnd, auth.Read) }
	cursor, held := keyspace.NewCursor(req), c.newAccount()
	defer held.Resize(0)
	for {
		r, err := c.readPart(ctx, &etcdpb.Query{Page: cursor.Page(), PageSize: c.cfg.Limits.Page}, check)
		if errors.Is(err, errCompacted) && cursor.Restart() {
			continue
		}
		if err != nil {
			return nil, err
		}
		cursor.Add(r.Revision, r.Op.GetResponseRange(), r.NextKey)
		if cursor.Done() {
			break
		}
		if !held.Resize(cursor.Bytes()) {
			return nil, errOverloaded
		}
		if err := afterPage(cursor); err != nil {
			return nil, err
		}
	}
	resp := cursor.Response()
	resp.Header = c.header(resp.Header.Revision)
	held.Resize(0)
	size := proto.Size(resp)
	if !c.from.Conn.Enqueue(size) {
		c.cfg.Service.NoteCongested()
		return nil, errOverloaded
	}
	if !c.from.Queue(size, allowance) {
		return nil, errOverloaded
	}
	return resp, nil
}

func checkRange(req *etcdpb.RangeRequest) error {
	return failureError(keyspace.Check(&etcdpb.RequestOp{RequestRange: req}, 0))
}

func (c *call) rangeKeys(ctx context.Context, req *etcdpb.RangeRequest) (*etcdpb.RangeResponse, error) {
	if err := checkRange(req); err != nil {
		return nil, err
	}
	return c.readRange(ctx, req, func(*keyspace.Cursor) error { return nil })
}

// rangeStream sends the keys of a range as they are read. Only the last response has the header,
// the count and more.
func (c *call) rangeStream(ctx context.Context, s messages) error {
	req := &etcdpb.RangeRequest{}
	err := s.RecvMsg(req)
	switch {
	case err != nil:
		return err
	case checkRange(req) != nil:
		return checkRange(req)
	case !keyspace.InKeyOrder(req):
		return status.Error(codes.Unimplemented, "RangeStream does not support custom sort orders")
	case keyspace.Filtered(req):
		return status.Error(codes.Unimplemented, "RangeStream does not support revision filters")
	}
	last, err := c.readRange(ctx, req, func(cursor *keyspace.Cursor) error {
		if req.SortTarget != etcdpb.RangeRequest_KEY {
			return nil // the keys are sorted at the end
		}
		switch part := (&etcdpb.RangeResponse{Kvs: cursor.Take()}); {
		case len(part.Kvs) == 0:
			return nil
		case !c.from.Queue(proto.Size(part), allowance):
			return errOverloaded
		default:
			return s.SendMsg(&etcdpb.RangeStreamResponse{RangeResponse: part})
		}
	})
	if err != nil {
		return err
	}
	// etcd needs several responses for more than ten keys, and the tests of clients rely on that.
	const singleResponseKeys = 10
	if len(last.Kvs) > singleResponseKeys {
		first := &etcdpb.RangeResponse{Kvs: last.Kvs[:singleResponseKeys]}
		if err := s.SendMsg(&etcdpb.RangeStreamResponse{RangeResponse: first}); err != nil {
			return err
		}
		last.Kvs = last.Kvs[singleResponseKeys:]
	}
	return s.SendMsg(&etcdpb.RangeStreamResponse{RangeResponse: last})
}
