package server

import (
	"context"
	"errors"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// maxListPairs and maxListBytes bound the response of KV.List. Together with one large value it
// stays below the 4 MiB that gRPC clients accept by default.
const maxListPairs, maxListBytes = 10_000, 2 << 20

// list serves KV.List, for programs that do not use the Go client. The caller has been authorized.
func (s *Server) list(ctx context.Context, in *kvpb.ListRequest) *kvpb.Response {
	spec := client.ListSpec{
		Prefix: in.Prefix, From: in.From, To: in.To, Limit: maxListPairs, MaxBytes: maxListBytes,
		Reverse: in.Reverse, KeysOnly: in.KeysOnly, CountOnly: in.CountOnly,
	}
	if in.Limit > 0 {
		spec.Limit = int(min(in.Limit, maxListPairs))
	}
	var res client.Result
	c, err := s.embedded.open()
	if err == nil {
		res, err = c.List(ctx, spec)
	}
	switch {
	case errors.Is(err, client.ErrInvalid):
		return &kvpb.Response{Code: kvpb.Code_INVALID, Message: err.Error()}
	case err != nil:
		return &kvpb.Response{Code: kvpb.Code_UNAVAILABLE, Message: err.Error()}
	}
	resp := &kvpb.Response{Code: kvpb.Code_OK, More: res.More, Range: &kvpb.RangeResult{Count: uint64(res.Count)}}
	for _, p := range res.Pairs {
		resp.Pairs = append(resp.Pairs, &kvpb.Pair{Key: p.Key, Value: p.Value, Version: p.Version})
	}
	return resp
}
