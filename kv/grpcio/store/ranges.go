package store

import (
	"context"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// List implements the Store service.
func (s *Service) List(ctx context.Context, in *storepb.ListRequest) (*storepb.ListResponse, error) {
	keys := kvop.Range{From: in.Start, To: in.End}
	if len(in.After) > 0 {
		keys = keys.After(in.After, in.Reverse)
	}
	return serve(ctx, s, in, kvpb.RequestKind_RANGE, nil, func(from service.Origin) (*storepb.ListResponse, error) {
		res, err := s.service.List(ctx, from, client.ListSpec{
			Prefix: in.Prefix, From: keys.From, To: keys.To, Limit: int(in.Limit), Reverse: in.Reverse, KeysOnly: in.KeysOnly, CountOnly: in.CountOnly,
		})
		out := &storepb.ListResponse{More: res.More, Count: uint64(res.Count)}
		for _, p := range res.Pairs {
			out.Entries = append(out.Entries, &storepb.Entry{Key: p.Key, Value: p.Value, Version: p.Version})
		}
		return out, err
	})
}

// DeleteRange implements the Store service.
func (s *Service) DeleteRange(ctx context.Context, in *storepb.DeleteRangeRequest) (*storepb.DeleteRangeResponse, error) {
	var invalid error
	if unrestricted := len(in.Prefix)+len(in.Start)+len(in.End) == 0; unrestricted != in.AllKeys {
		invalid = invalidf("select the keys with prefix, start or end, or else set all_keys")
	}
	return serve(ctx, s, in, kvpb.RequestKind_TXN, invalid, func(from service.Origin) (*storepb.DeleteRangeResponse, error) {
		deleted, err := s.service.DeleteRange(ctx, from, client.ListSpec{Prefix: in.Prefix, From: in.Start, To: in.End}, in.InSteps)
		return &storepb.DeleteRangeResponse{Deleted: uint64(deleted)}, err
	})
}
