package store

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/service"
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
	return serve(ctx, s, in, service.BatchKind(items), invalid, func(from service.Origin) (*storepb.TxnResponse, error) {
		res, err := s.service.Batch(ctx, from, items)
		if err != nil || res.ConditionFailed {
			return &storepb.TxnResponse{}, err
		}
		out := &storepb.TxnResponse{Succeeded: true}
		for i := conditions; i < len(items); i++ {
			out.Results = append(out.Results, resultOf(&items[i], &res.Items[i]))
		}
		return out, nil
	})
}
