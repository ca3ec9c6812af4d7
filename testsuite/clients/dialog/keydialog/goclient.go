package keydialog

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/fields"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// This file executes requests of Store with the Go client, which the same model then predicts.

// suitsGo reports whether the Go client can express a request. It has other leases, and none of the
// mistakes that only messages allow.
func (d *Dialog) suitsGo(in proto.Message) bool {
	p := d.predict(in)
	if txn, isTxn := in.(*storepb.TxnRequest); isTxn {
		p.txn(txn, nil)
	}
	for _, m := range fields.Messages(in) {
		if put, isPut := m.Interface().(*storepb.PutRequest); isPut && put.Lease != "" {
			return false
		}
	}
	return d.Go != nil && !slices.Contains(p.errors, codes.InvalidArgument)
}

// resultOf converts an error of the Go client. invalid is the code that ErrInvalid stands for.
func resultOf(err error, invalid codes.Code) result {
	if err == nil {
		return result{}
	}
	code := codes.Unavailable
	switch {
	case errors.Is(err, client.ErrAccessDenied):
		code = codes.PermissionDenied
	case errors.Is(err, client.ErrNoSpace):
		return result{status.Error(codes.FailedPrecondition, client.ErrNoSpace.Error()), true}
	case errors.Is(err, client.ErrInvalid):
		code = invalid
	}
	return result{status.Error(code, err.Error()), !errors.Is(err, client.ErrOutcomeUnknown)}
}

func milliseconds(ms uint64) time.Duration { return time.Duration(ms) * time.Millisecond }

func conditionItem(c *storepb.Condition) client.Item {
	item := client.Item{Kind: client.KindRequireAbsent, Key: c.Key, ExpectValue: c.GetValue(), ExpectVersion: c.GetVersion()}
	if _, byValue := c.Expect.(*storepb.Condition_Value); byValue {
		item.Kind = client.KindRequireValue
	} else if item.ExpectVersion != 0 {
		item.Kind = client.KindRequireVersion
	}
	return item
}

// operationItem returns the item for an operation, and the function that converts its result.
func operationItem(op *storepb.Operation) (client.Item, func(*client.ItemResult) proto.Message) {
	key := keyOf(op)
	switch r := op.Request.(type) {
	case *storepb.Operation_Get:
		return client.Item{Kind: client.KindGet, Key: key}, func(r *client.ItemResult) proto.Message {
			return &storepb.GetResponse{Found: r.Found, Value: r.Value, Version: r.Version}
		}
	case *storepb.Operation_GetTtl:
		return client.Item{Kind: client.KindGet, Key: key, ReadTTL: true}, func(r *client.ItemResult) proto.Message {
			return &storepb.GetTTLResponse{Found: r.Found, TtlMs: uint64(r.TTL.Milliseconds())}
		}
	case *storepb.Operation_Put:
		item := client.Item{Kind: client.KindPut, Key: key, Value: r.Put.Value, TTL: milliseconds(r.Put.TtlMs), KeepTTL: r.Put.KeepTtl}
		return item, func(r *client.ItemResult) proto.Message { return &storepb.PutResponse{Version: r.Version} }
	case *storepb.Operation_Increment:
		item := client.Item{Kind: client.KindIncrement, Key: key, Delta: r.Increment.Delta, KeepTTL: r.Increment.KeepTtl}
		return item, func(r *client.ItemResult) proto.Message {
			sum, _ := strconv.ParseInt(string(r.Value), 10, 64) // A node has formatted it.
			return &storepb.IncrementResponse{Value: sum, Version: r.Version}
		}
	case *storepb.Operation_SetTtl:
		item := client.Item{Kind: client.KindExpire, Key: key, TTL: milliseconds(r.SetTtl.TtlMs)}
		if r.SetTtl.IfNoTtl {
			item.ExpireIf = core.IfNoTTL
		}
		return item, func(r *client.ItemResult) proto.Message {
			return &storepb.SetTTLResponse{Found: r.Found || r.Applied, Changed: r.Applied}
		}
	}
	return client.Item{Kind: client.KindDelete, Key: key}, func(r *client.ItemResult) proto.Message { return &storepb.DeleteResponse{Found: r.Found} }
}

func (d *Dialog) txnInGo(ctx context.Context, in *storepb.TxnRequest) (*storepb.TxnResponse, result) {
	var items []client.Item
	for _, c := range in.Conditions {
		items = append(items, conditionItem(c))
	}
	for _, op := range in.Operations {
		item, _ := operationItem(op)
		items = append(items, item)
	}
	res, err := d.executeInGo(ctx, items)
	if err != nil {
		return nil, resultOf(err, codes.FailedPrecondition)
	}
	if res.ConditionFailed {
		return &storepb.TxnResponse{}, result{}
	}
	out := &storepb.TxnResponse{Succeeded: true}
	for i, op := range in.Operations {
		_, convert := operationItem(op)
		out.Results = append(out.Results, wrap(&storepb.Result{}, convert(&res.Items[len(in.Conditions)+i])))
	}
	return out, result{}
}

// txnOfGo is txn for the Go client, to which an impossible increment is a condition that does not
// hold.
func (p *prediction) txnOfGo(in *storepb.TxnRequest, got *storepb.TxnResponse) *storepb.TxnResponse {
	want := p.txn(in, got)
	if got == nil || !slices.Contains(p.errors, codes.FailedPrecondition) {
		return want
	}
	p.errors = nil
	p.keys = p.Keys
	p.Grows = dialog.NoGrowth
	return &storepb.TxnResponse{}
}

// executeInGo executes items as a batch, or in any other way that has the same effect.
func (d *Dialog) executeInGo(ctx context.Context, items []client.Item) (res client.Result, err error) {
	it := items[0]
	isCondition := it.Kind == client.KindRequireAbsent || it.Kind == client.KindRequireValue || it.Kind == client.KindRequireVersion
	if len(items) > 1 || isCondition || d.OneIn(3) {
		return d.Go.Batch(ctx, items)
	}
	res, err = d.Go.Do(ctx, client.Op{
		Kind: it.Kind, Key: it.Key, Value: it.Value, Delta: it.Delta, TTL: it.TTL, KeepTTL: it.KeepTTL, ReadTTL: it.ReadTTL, ExpireIf: it.ExpireIf,
		Follower: it.Kind == client.KindGet && d.OneIn(2),
	})
	res.Items = []client.ItemResult{res.ItemResult}
	return res, err
}

func entriesOf(pairs []client.Pair) (entries []*storepb.Entry) {
	for _, p := range pairs {
		entries = append(entries, &storepb.Entry{Key: p.Key, Value: p.Value, Version: p.Version})
	}
	return entries
}

func (d *Dialog) listInGo(ctx context.Context, in *storepb.ListRequest) (*storepb.ListResponse, result) {
	res, err := d.Go.List(ctx, client.ListSpec{
		Prefix: in.Prefix, From: in.Start, To: in.End, Limit: int(in.Limit), Reverse: in.Reverse, KeysOnly: in.KeysOnly, CountOnly: in.CountOnly,
	})
	return &storepb.ListResponse{Entries: entriesOf(res.Pairs), More: res.More, Count: uint64(res.Count)}, resultOf(err, codes.InvalidArgument)
}

func (d *Dialog) deleteRangeInGo(ctx context.Context, in *storepb.DeleteRangeRequest) (*storepb.DeleteRangeResponse, result) {
	deleteRange := d.Go.DeleteRange
	if in.InSteps {
		deleteRange = d.Go.DeleteRangeInSteps
	}
	deleted, err := deleteRange(ctx, client.ListSpec{Prefix: in.Prefix, From: in.Start, To: in.End})
	return &storepb.DeleteRangeResponse{Deleted: uint64(deleted)}, resultOf(err, codes.InvalidArgument)
}

var goEventKinds = map[client.EventKind]storepb.Event_Kind{
	client.EventPut: storepb.Event_PUT, client.EventDelete: storepb.Event_DELETE,
	client.EventReset: storepb.Event_RESET, client.EventSynced: storepb.Event_SYNCED,
}

// watchInGo is a watchAPI. It draws the settings that no consumer may notice.
func watchInGo(ctx context.Context, s *dialog.Session, c *Client, _ int, in *storepb.WatchRequest, add func(*storepb.WatchResponse)) (err error) {
	spec := watchSpec(s, in.Keys, in.Prefix)
	spec.State = in.InitialState
	spec.Token = in.ResumeToken
	var changes *client.Changes
	for changes, err = range c.Go.Watch(ctx, spec) {
		if err != nil {
			break
		}
		resp := &storepb.WatchResponse{ResumeToken: changes.Token, Synced: changes.Synced}
		for _, e := range changes.Events {
			resp.Events = append(resp.Events, &storepb.Event{Kind: goEventKinds[e.Kind], Key: e.Key, Value: e.Value, Version: e.Version, Group: uint32(e.Partition)})
		}
		add(resp)
	}
	return resultOf(cmp.Or(err, io.EOF), codes.InvalidArgument).err
}

func watchSpec(s *dialog.Session, keys [][]byte, prefix []byte) client.WatchSpec {
	return client.WatchSpec{
		Keys: keys, Prefix: prefix, Progress: s.OneIn(2), Wait: dialog.Pick(s, 0, time.Second),
		Buffer: dialog.Pick(s, 0, 1), StateKeys: dialog.Pick(s, 0, 1, 2), StateBytes: dialog.Pick(s, 0, 1), StateReads: dialog.Pick(s, 0, 1, 2),
	}
}
