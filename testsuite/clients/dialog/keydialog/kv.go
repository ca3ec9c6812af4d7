package keydialog

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/fields"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// This file has the methods of the service KV that people call. The Go client uses the others.

func (d *Dialog) kvSteps() []dialog.Step {
	return []dialog.Step{
		kvStep(d, "KV.Get", kvpb.KVClient.Get, (*prediction).kvGet),
		kvStep(d, "KV.Put", kvpb.KVClient.Put, (*prediction).kvPut),
		kvStep(d, "KV.Erase", kvpb.KVClient.Erase, (*prediction).kvErase),
		kvStep(d, "KV.CompareAndSet", kvpb.KVClient.CompareAndSet, (*prediction).kvCompareAndSet),
	}
}

func kvStep[In, Out proto.Message](d *Dialog, name string, method func(kvpb.KVClient, context.Context, In, ...grpc.CallOption) (Out, error), predict func(*prediction, In, Out) Out) dialog.Step {
	return dialog.Step{Method: name, Weight: 3, Do: func(ctx context.Context) {
		var empty In
		in := fields.Fill(empty.ProtoReflect().New().Interface().(In), d.Rand, d.values())
		if swap, isSwap := any(in).(*kvpb.CompareAndSetRequest); isSwap {
			d.repairSwap(swap)
		}
		kv := d.kvAt(d.anyNode())
		call(ctx, d, name, in, predict, func(ctx context.Context) (Out, result) {
			out, err := method(kv, ctx, in)
			return out, resultOfKV(err)
		})
	}}
}

// repairSwap leaves most requests with one expectation, which often holds.
func (d *Dialog) repairSwap(in *kvpb.CompareAndSetRequest) {
	if e, _ := d.Keys.Get(string(in.Key)); !d.OneIn(3) {
		in.ExpectValue = []byte(e.Value)
		in.ExpectVersion = &e.Version
	}
	switch {
	case d.OneIn(20):
	case d.OneIn(2):
		in.ExpectValue = nil
	default:
		in.ExpectVersion = nil
	}
}

// resultOfKV converts an error of KV. Only the response in its details proves that a call was not
// applied, except for INVALID_ARGUMENT.
func resultOfKV(err error) result {
	r := result{err, status.Code(err) == codes.InvalidArgument}
	for _, detail := range status.Convert(err).Details() {
		if resp, isResponse := detail.(*kvpb.Response); isResponse {
			r.notApplied = resp.Code != kvpb.Code_OUTCOME_UNKNOWN
		}
	}
	return r
}

func (p *prediction) kvGet(in *kvpb.GetRequest, got *kvpb.GetResponse) *kvpb.GetResponse {
	key := p.key(in.Key, dialog.Read)
	e, found := p.keys.Get(key)
	isCurrent := got.GetLagMs() == 0 && got.GetFound() == found && got.GetVersion() == e.Version
	if in.Stale && !isCurrent {
		return got // The workloads check stale reads against the history of the key.
	}
	return &kvpb.GetResponse{Found: found, Value: []byte(e.Value), Version: p.version(key, got.GetVersion(), nil)}
}

func (p *prediction) kvPut(in *kvpb.PutRequest, got *kvpb.PutResponse) *kvpb.PutResponse {
	e, found := p.keys.Get(string(in.Key))
	if in.IfAbsent {
		p.key(in.Key, dialog.ReadWrite)
	}
	if p.putIf(!in.IfAbsent || !found, in.Key, in.Value) {
		return &kvpb.PutResponse{Applied: true, Version: p.version(string(in.Key), got.GetVersion(), nil)}
	}
	return &kvpb.PutResponse{ActualValue: []byte(e.Value), Version: p.version(string(in.Key), got.GetVersion(), nil)}
}

// putIf puts a key if a condition holds, which it returns.
func (p *prediction) putIf(holds bool, key, value []byte) bool {
	p.MayGrow = dialog.BulkGrowth
	if holds {
		p.put(&storepb.PutRequest{Key: key, Value: value})
	}
	return holds
}

func (p *prediction) kvErase(in *kvpb.EraseRequest, _ *kvpb.EraseResponse) *kvpb.EraseResponse {
	return &kvpb.EraseResponse{Found: p.keys.Delete(p.key(in.Key, dialog.Write))}
}

func (p *prediction) kvCompareAndSet(in *kvpb.CompareAndSetRequest, got *kvpb.CompareAndSetResponse) *kvpb.CompareAndSetResponse {
	key := p.key(in.Key, dialog.ReadWrite)
	byValue := in.ExpectValue != nil
	p.failIf(byValue == (in.ExpectVersion != nil) || !byValue && in.GetExpectVersion() == 0, codes.InvalidArgument)
	e, found := p.keys.Get(key)
	holds := byValue && e.Value == string(in.ExpectValue) || !byValue && e.Version == in.GetExpectVersion()
	out := &kvpb.CompareAndSetResponse{Swapped: p.putIf(found && holds, in.Key, in.Value)}
	if !out.Swapped {
		out.Found = found
		out.ActualValue = []byte(e.Value)
	}
	out.Version = p.version(key, got.GetVersion(), nil)
	return out
}

func (d *Dialog) listInKV(ctx context.Context, in *storepb.ListRequest) (*storepb.ListResponse, result) {
	resp, err := d.kvAt(d.anyNode()).List(ctx, &kvpb.ListRequest{
		Prefix: in.Prefix, From: in.Start, To: in.End, Limit: in.Limit, Reverse: in.Reverse, KeysOnly: in.KeysOnly, CountOnly: in.CountOnly,
	})
	out := &storepb.ListResponse{More: resp.GetMore(), Count: resp.GetCount()}
	for _, p := range resp.GetPairs() {
		out.Entries = append(out.Entries, &storepb.Entry{Key: p.Key, Value: p.Value, Version: p.Version})
	}
	return out, result{err, true}
}

var kvEventKinds = map[kvpb.WatchEventKind]storepb.Event_Kind{
	kvpb.WatchEventKind_CHANGED: storepb.Event_PUT, kvpb.WatchEventKind_ERASED: storepb.Event_DELETE,
	kvpb.WatchEventKind_RESET: storepb.Event_RESET, kvpb.WatchEventKind_SYNCED: storepb.Event_SYNCED,
}

// watchInKV is a watchAPI.
func watchInKV(ctx context.Context, _ *dialog.Session, c *Client, node int, in *storepb.WatchRequest, add func(*storepb.WatchResponse)) error {
	stream, err := c.kvAt(node).Watch(ctx, &kvpb.WatchRequest{Keys: in.Keys, Prefix: in.Prefix, State: in.InitialState, Token: in.ResumeToken})
	for err == nil {
		var resp *kvpb.WatchResponse
		if resp, err = stream.Recv(); err != nil {
			break
		}
		out := &storepb.WatchResponse{ResumeToken: resp.Token, Synced: resp.Synced}
		for _, e := range resp.Events {
			out.Events = append(out.Events, &storepb.Event{Kind: kvEventKinds[e.Kind], Key: e.Key, Value: e.Value, Version: e.Version, Group: e.Partition})
		}
		add(out)
	}
	return err
}
