package store

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// Get implements the Store service.
func (s *Service) Get(ctx context.Context, in *storepb.GetRequest) (*storepb.GetResponse, error) {
	res, err := s.single(ctx, &storepb.Operation{Request: &storepb.Operation_Get{Get: in}})
	return res.GetGet(), err
}

// Put implements the Store service.
func (s *Service) Put(ctx context.Context, in *storepb.PutRequest) (*storepb.PutResponse, error) {
	res, err := s.single(ctx, &storepb.Operation{Request: &storepb.Operation_Put{Put: in}})
	return res.GetPut(), err
}

// Delete implements the Store service.
func (s *Service) Delete(ctx context.Context, in *storepb.DeleteRequest) (*storepb.DeleteResponse, error) {
	res, err := s.single(ctx, &storepb.Operation{Request: &storepb.Operation_Delete{Delete: in}})
	return res.GetDelete(), err
}

// Increment implements the Store service.
func (s *Service) Increment(ctx context.Context, in *storepb.IncrementRequest) (*storepb.IncrementResponse, error) {
	res, err := s.single(ctx, &storepb.Operation{Request: &storepb.Operation_Increment{Increment: in}})
	return res.GetIncrement(), err
}

// GetTTL implements the Store service.
func (s *Service) GetTTL(ctx context.Context, in *storepb.GetTTLRequest) (*storepb.GetTTLResponse, error) {
	res, err := s.single(ctx, &storepb.Operation{Request: &storepb.Operation_GetTtl{GetTtl: in}})
	return res.GetGetTtl(), err
}

// SetTTL implements the Store service.
func (s *Service) SetTTL(ctx context.Context, in *storepb.SetTTLRequest) (*storepb.SetTTLResponse, error) {
	res, err := s.single(ctx, &storepb.Operation{Request: &storepb.Operation_SetTtl{SetTtl: in}})
	return res.GetSetTtl(), err
}

// Txn implements the Store service.
func (s *Service) Txn(ctx context.Context, in *storepb.TxnRequest) (*storepb.TxnResponse, error) {
	items, invalid := txnItems(in)
	return s.batch(ctx, in, items, len(in.Conditions), invalid)
}

// single executes one operation as a transaction without conditions.
func (s *Service) single(ctx context.Context, op *storepb.Operation) (*storepb.Result, error) {
	item, invalid := operationItem(op)
	resp, err := s.batch(ctx, op, []core.Item{item}, 0, invalid)
	if err != nil {
		return nil, err
	}
	return resp.Results[0], nil
}

// batch executes items, of which the first ones are conditions.
func (s *Service) batch(ctx context.Context, in proto.Message, items []core.Item, conditions int, invalid error) (*storepb.TxnResponse, error) {
	c := call{in: in, invalid: invalid, request: batchRequest(items)}
	return serve(ctx, s, c, func(ctx context.Context, x *execution) (*storepb.TxnResponse, error) {
		if err := checkNotReserved(c.request.Ops); err != nil {
			return nil, err
		}
		leases, err := x.leasesOf(ctx, items)
		if err != nil {
			return nil, err
		}
		for _, l := range leases {
			if err := x.attach(ctx, l.id, l.keys...); err != nil {
				return nil, err
			}
		}
		res, err := x.client.Batch(client.WithReadLimit(ctx, x.from.AdmitValues), items)
		switch {
		case err != nil:
			return nil, err
		case res.ConditionFailed && res.Message == "" && conditions > 0:
			x.response.Code = kvpb.Code_CONDITION_FAILED
			return &storepb.TxnResponse{}, nil
		case res.ConditionFailed:
			return nil, x.whyImpossible(ctx, leases, res.Message)
		}
		out := &storepb.TxnResponse{Succeeded: true}
		for i := conditions; i < len(items); i++ {
			result := resultOf(&items[i], &res.Items[i])
			out.Results = append(out.Results, result)
			x.response.Results = append(x.response.Results, &kvpb.OpResult{Value: result.GetGet().GetValue()})
		}
		return out, nil
	})
}

// batchRequest returns the request that a Go client would send for a batch.
func batchRequest(items []core.Item) *kvpb.Request {
	req := &kvpb.Request{Kind: kvpb.RequestKind_TXN, Ops: core.WireOps(items)}
	if !slices.ContainsFunc(items, func(it core.Item) bool { return it.Kind != core.Get }) {
		req.Kind = kvpb.RequestKind_READ
	} else if len(items) == 1 {
		req.Kind = kvpb.RequestKind_WRITE
	}
	return req
}

// whyImpossible returns the error for a batch that has failed because of a lease or an increment.
// The node's message is only for people, so the leases are checked.
func (x *execution) whyImpossible(ctx context.Context, leases []leasedKeys, message string) error {
	for _, l := range leases {
		if err := x.checkParts(ctx, l.id, l.keys); err != nil {
			return err
		}
	}
	return failf(codes.FailedPrecondition, "%s", message)
}

// checkNotReserved rejects writes of the store's own records, which would break a lease or a lock.
func checkNotReserved(ops []*kvpb.Op) error {
	for _, op := range ops {
		if kind, _ := kvop.KindOf(op.Kind); kind.Writes() && kvop.IsReserved(op.Key) {
			return invalidf("the key %.100q is the store's own record of a lease or a lock, and cannot be written or deleted: "+
				"leave it out, or call Unlock or RevokeLease", op.Key)
		}
	}
	return nil
}
