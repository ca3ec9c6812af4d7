package store

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// List implements the Store service, through KV.List.
func (s *Service) List(ctx context.Context, in *storepb.ListRequest) (*storepb.ListResponse, error) {
	if err := checkKnown(in); err != nil {
		return nil, s.reject(kvpb.RequestKind_RANGE, err)
	}
	keys := kvop.Range{From: in.Start, To: in.End}
	if len(in.After) > 0 {
		keys = keys.After(in.After, in.Reverse)
	}
	ctx, cancel := s.callContext(ctx, true)
	defer cancel()
	listed, err := s.cfg.KV.List(ctx, &kvpb.ListRequest{
		Prefix: in.Prefix, From: keys.From, To: keys.To, Limit: in.Limit, Reverse: in.Reverse, KeysOnly: in.KeysOnly, CountOnly: in.CountOnly,
	})
	if err != nil {
		return nil, err
	}
	out := &storepb.ListResponse{More: listed.More, Count: listed.Count}
	for _, p := range listed.Pairs {
		out.Entries = append(out.Entries, &storepb.Entry{Key: p.Key, Value: p.Value, Version: p.Version})
	}
	return out, nil
}

const (
	// maxRangeDeletes bounds the calls of DeleteRange that are executed at a time, each of which
	// may hold a few MiB of keys. The others wait.
	maxRangeDeletes = 16
	// maxRangeDeleteTime bounds a call of DeleteRange.
	maxRangeDeleteTime = 10 * time.Minute
)

// DeleteRange implements the Store service.
func (s *Service) DeleteRange(ctx context.Context, in *storepb.DeleteRangeRequest) (*storepb.DeleteRangeResponse, error) {
	spec := client.ListSpec{Prefix: in.Prefix, From: in.Start, To: in.End}
	keys := spec.Range()
	c := call{in: in, wait: maxRangeDeleteTime, request: &kvpb.Request{Kind: kvpb.RequestKind_TXN, Ops: []*kvpb.Op{
		{Kind: kvpb.OpKind_DELETE_RANGE, Key: keys.From, RangeEnd: keys.To},
	}}}
	if unrestricted := len(in.Prefix)+len(in.Start)+len(in.End) == 0; unrestricted != in.AllKeys {
		c.invalid = invalidf("select the keys with prefix, start or end, or else set all_keys")
	}
	return serve(ctx, s, c, func(ctx context.Context, x *execution) (*storepb.DeleteRangeResponse, error) {
		select {
		case s.rangeDeletes <- struct{}{}:
			defer func() { <-s.rangeDeletes }()
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		deleteRange := x.client.DeleteRange
		if in.InSteps {
			deleteRange = x.client.DeleteRangeInSteps
		}
		deleted, err := deleteRange(withoutDeadline{ctx}, spec)
		if errors.Is(err, client.ErrRangeTooLarge) {
			return nil, failf(codes.FailedPrecondition, "%v; nothing was deleted: delete narrower ranges, or set in_steps", errors.Unwrap(err))
		}
		if err != nil && deleted > 0 {
			return nil, failf(codes.Unknown, "at least %d keys were deleted, and others may remain: %s", deleted, describe(err, context.Cause(ctx)))
		}
		return &storepb.DeleteRangeResponse{Deleted: uint64(deleted)}, err
	})
}

// withoutDeadline hides the deadline of a context, which still ends at that time. The Go client
// then applies its own timeout to each step, so that a long call fails quickly in an outage.
type withoutDeadline struct{ context.Context }

// Deadline implements context.Context.
func (withoutDeadline) Deadline() (time.Time, bool) { return time.Time{}, false }
