package grpcio

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// maxLists bounds the calls of KV.List that are executed at a time, each of which may hold a few
// MiB from every node. The others wait.
const maxLists = 32

// List implements the KV service.
func (k *KV) List(ctx context.Context, in *kvpb.ListRequest) (*kvpb.ListResponse, error) {
	if k.cfg.List == nil {
		return k.UnimplementedKVServer.List(ctx, in)
	}
	// The call has the permissions, the limits and the metrics of a RANGE with the same keys.
	keys := kvop.PrefixRange(in.Prefix).Intersect(kvop.Range{From: in.From, To: in.To})
	req := &kvpb.Request{Kind: kvpb.RequestKind_RANGE, Range: &kvpb.RangeRead{From: keys.From, To: keys.To}}
	resp := k.executeWith(ctx, req, func(ctx context.Context, _ *kvpb.Request) *kvpb.Response {
		size := proto.Size(in)
		k.held.add(size)
		defer k.held.add(-size)
		select {
		case k.lists <- struct{}{}:
			defer func() { <-k.lists }()
			return k.cfg.List(ctx, in)
		case <-time.After(k.cfg.RouteTimeout):
		case <-ctx.Done():
		}
		return overloaded(0)
	})
	if err := statusOf(resp); err != nil {
		return nil, err
	}
	return &kvpb.ListResponse{Pairs: resp.Pairs, More: resp.More, Count: resp.Range.GetCount()}, nil
}
