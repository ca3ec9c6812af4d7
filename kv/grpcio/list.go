package grpcio

import (
	"context"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// List implements the KV service.
func (k *KV) List(ctx context.Context, in *kvpb.ListRequest) (*kvpb.ListResponse, error) {
	if k.cfg.Service == nil {
		return k.UnimplementedKVServer.List(ctx, in)
	}
	var res client.Result
	from, err := k.Origin(ctx, kvpb.RequestKind_RANGE)
	if err == nil {
		res, err = k.cfg.Service.List(ctx, from, client.ListSpec{
			Prefix: in.Prefix, From: in.From, To: in.To, Limit: int(in.Limit), Reverse: in.Reverse, KeysOnly: in.KeysOnly, CountOnly: in.CountOnly,
		})
	}
	if err != nil {
		return nil, statusOf(responseFor(service.Classify(err, nil)))
	}
	out := &kvpb.ListResponse{More: res.More, Count: uint64(res.Count)}
	for _, p := range res.Pairs {
		out.Pairs = append(out.Pairs, &kvpb.Pair{Key: p.Key, Value: p.Value, Version: p.Version})
	}
	return out, nil
}
