package keydialog

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/internal/fields"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// values has the values for the fields of Store's requests. A few are invalid.
func (d *Dialog) values() fields.Values {
	key := func() any { return []byte(d.key()) }
	bound := func() any { return dialog.Pick(d.Session, nil, nil, []byte(d.key())) }
	sometimes := func() any { return d.OneIn(4) }
	return fields.Values{
		"key": func() any {
			if d.OneIn(100) {
				return []byte(dialog.Pick(d.Session, "", d.Prefix+strings.Repeat("k", maxKey)))
			}
			return key()
		},
		"keys": key, "start": bound, "end": bound, "after": bound,
		"expect_version": func() any { return uint64(1) },
		"expect_value":   func() any { return []byte(d.value()) },
		"prefix":         func() any { return []byte(d.prefix()) },
		"value":          func() any { return []byte(d.value()) },
		"delta":          func() any { return dialog.Pick[int64](d.Session, 1, 0, -3, 1<<40, math.MinInt64) },
		"limit":          func() any { return d.Rand.Uint32N(4) },
		"ttl_ms": func() any {
			if d.OneIn(30) {
				return math.MaxUint64 / dialog.Pick[uint64](d.Session, 1, 2, 1000)
			}
			return uint64(dialog.Pick(d.Session, 0, d.DrawTTL(), d.DrawTTL()).Milliseconds())
		},
		"lease":         func() any { return d.lease() },
		"absent":        func() any { return !d.OneIn(30) },
		"version":       func() any { return uint64(0) },
		"name":          func() any { return d.lockName() },
		"wait_ms":       func() any { return dialog.Pick[uint64](d.Session, 0, maxLockWaitMs, maxLockWaitMs) },
		"fencing_token": func() any { return uint64(0) },
		"resume_token":  func() any { return []byte(nil) },
		"count_only":    sometimes, "if_no_ttl": sometimes,
		"all_keys": func() any { return d.OneIn(30) },
	}
}

// draw fills a request. It repairs most of the combinations that are invalid, and rarely adds a
// field that no node knows.
func draw[M proto.Message](d *Dialog, request M) M {
	parts := fields.Messages(fields.Fill(request, d.Rand, d.values()))
	for _, part := range parts {
		switch m := part.Interface().(type) {
		case *storepb.PutRequest:
			d.repairPut(m)
		case *storepb.Condition:
			d.repairCondition(m)
		}
	}
	if d.OneIn(50) {
		dialog.Pick(d.Session, parts...).SetUnknown(protowire.AppendVarint(protowire.AppendTag(nil, 99, protowire.VarintType), 1))
	}
	return request
}

func (d *Dialog) repairPut(put *storepb.PutRequest) {
	if d.OneIn(30) {
		return
	}
	const plain, withTTL, withLease, keeping = 0, 1, 2, 3
	kind := dialog.Pick(d.Session, plain, withTTL, withLease, keeping)
	if kind != withTTL {
		put.TtlMs = 0
	}
	if kind != withLease || len(d.leases) == 0 {
		put.Lease = ""
	}
	put.KeepTtl = kind == keeping
}

// repairCondition makes most conditions hold.
func (d *Dialog) repairCondition(c *storepb.Condition) {
	switch e, found := d.Keys.Get(string(c.Key)); {
	case d.OneIn(60):
		c.Expect = nil
	case d.OneIn(8):
	case !found:
		if c.GetValue() != nil && d.OneIn(3) { // A missing key must not pass for an empty one.
			c.Expect = &storepb.Condition_Value{Value: []byte{}}
		} else if c.GetValue() != nil {
			c.Expect = &storepb.Condition_Absent{Absent: true}
		}
	case e.Version != 0 && d.OneIn(2):
		c.Expect = &storepb.Condition_Version{Version: e.Version - uint64(count(d.OneIn(6)))}
	default:
		c.Expect = &storepb.Condition_Value{Value: []byte(e.Value)}
	}
}

// storeMethod is a method of storepb.StoreClient.
type storeMethod[In, Out any] func(storepb.StoreClient, context.Context, In, ...grpc.CallOption) (Out, error)

// result is how a call has ended. Its error is a gRPC status.
type result struct {
	err        error
	notApplied bool
}

func (r result) outcome() dialog.Outcome {
	switch code := status.Code(r.err); {
	case r.err == nil:
		return dialog.Served
	case !r.notApplied:
		return dialog.Unknown
	case code == codes.PermissionDenied:
		return dialog.Denied
	case code == codes.FailedPrecondition && strings.Contains(r.err.Error(), "nearly full"):
		return dialog.NoSpace
	}
	return dialog.Failed
}

// invoke makes a call through a node.
func invoke[In, Out any](ctx context.Context, store storepb.StoreClient, method storeMethod[In, Out], in In) (Out, result) {
	var trailer metadata.MD
	out, err := method(store, ctx, in, grpc.Trailer(&trailer))
	return out, result{err, NotApplied(trailer)}
}

// NotApplied reports whether the trailer of a failed call of Store says that it has changed
// nothing.
func NotApplied(trailer metadata.MD) bool {
	return slices.Contains(trailer.Get("holdfast-outcome"), "not-applied")
}

// callStore makes a call through any node, and checks it. It reports whether the call has
// succeeded.
func callStore[In, Out proto.Message](ctx context.Context, d *Dialog, name string, method storeMethod[In, Out], in In, predict func(*prediction, In, Out) Out) (Out, bool) {
	store := d.storeAt(d.anyNode())
	return call(ctx, d, name, in, predict, func(ctx context.Context) (Out, result) { return invoke(ctx, store, method, in) })
}

// call is like callStore for any way to send the request.
func call[In, Out proto.Message](ctx context.Context, d *Dialog, name string, in In, predict func(*prediction, In, Out) Out, send func(context.Context) (Out, result)) (out Out, ok bool) {
	if d.Ended() {
		return out, false
	}
	if d.focus != nil {
		collectCall(d, name, in, predict, send)
		return out, false
	}
	var r result
	d.Call(ctx, name, func(ctx context.Context) { out, r = send(ctx) })
	if ctx.Err() != nil {
		d.End()
	}
	p := d.predict(in)
	if err := p.judge(r, out, predict(p, in, out)); err != nil {
		d.Violate("store/response", "%s {%.1000v} returned {%.1000v} (%v), but %.2000v", name, in, out, r.err, err)
	}
	d.Logf("%s {%v} returned {%v} (%v)", name, in, out, r.err)
	if r.err != nil {
		d.Checked(name)
		return out, false
	}
	d.Checked(name, in, out)
	d.Keys = p.keys
	return out, !d.Ended()
}

// judge returns an error unless the result of a call is the predicted one.
func (p *prediction) judge(r result, got, want proto.Message) error {
	outcome := r.outcome()
	if r.notApplied && outcome != dialog.NoSpace && slices.Contains(slices.Concat(p.errors, p.tolerated), status.Code(r.err)) {
		return nil
	}
	if outcome == dialog.Denied && slices.Contains(p.errors, codes.InvalidArgument) {
		return nil // An invalid request has no defined needs.
	}
	if err := p.Condition.Judge(&p.Demand, outcome, false); err != nil {
		return errors.Join(err, fmt.Errorf("the model has {%v} or the errors %v", want, p.errors))
	}
	switch {
	case outcome == dialog.Unknown:
		p.End()
	case outcome != dialog.Served:
	case len(p.errors) > 0:
		return fmt.Errorf("it must fail with one of %v", p.errors)
	case !proto.Equal(got, want):
		return fmt.Errorf("the model has {%v}", want)
	}
	return nil
}

// single returns the step for a method that is also an operation of a transaction.
func single[In, Out proto.Message](d *Dialog, name string, weight int, method storeMethod[In, Out]) dialog.Step {
	return dialog.Step{Method: name, Weight: weight, Do: func(ctx context.Context) {
		var empty In
		in := draw(d, empty.ProtoReflect().New().Interface().(In))
		op := wrap(&storepb.Operation{}, in)
		d.transact(ctx, name, &storepb.TxnRequest{Operations: []*storepb.Operation{op}}, func(ctx context.Context, store storepb.StoreClient) (*storepb.TxnResponse, result) {
			out, r := invoke(ctx, store, method, in)
			if r.err != nil {
				return nil, r
			}
			return &storepb.TxnResponse{Succeeded: true, Results: []*storepb.Result{wrap(&storepb.Result{}, out)}}, r
		})
	}}
}

// wrap sets the field of a oneof that has the type of a message.
func wrap[M proto.Message](oneof M, message proto.Message) M {
	all := oneof.ProtoReflect().Descriptor().Fields()
	for i := range all.Len() {
		if all.Get(i).Message() == message.ProtoReflect().Descriptor() {
			oneof.ProtoReflect().Set(all.Get(i), protoreflect.ValueOfMessage(message.ProtoReflect()))
		}
	}
	return oneof
}

// transact checks a transaction, which send passes to a node. It often reads the keys back.
func (d *Dialog) transact(ctx context.Context, name string, in *storepb.TxnRequest, send func(context.Context, storepb.StoreClient) (*storepb.TxnResponse, result)) {
	store := d.storeAt(d.anyNode())
	predict := (*prediction).txn
	if d.OneIn(3) && d.suitsGo(in) {
		predict = (*prediction).txnOfGo
		name = "Go " + name
		send = func(ctx context.Context, _ storepb.StoreClient) (*storepb.TxnResponse, result) {
			return d.txnInGo(ctx, in)
		}
	}
	_, ok := call(ctx, d, name, in, predict, func(ctx context.Context) (*storepb.TxnResponse, result) { return send(ctx, store) })
	if ok && len(in.Operations) > 0 && d.OneIn(2) {
		var keys []string
		for _, op := range in.Operations {
			keys = append(keys, string(keyOf(op)))
		}
		d.readBack(ctx, keys)
	}
}

// readBack reads the values, the versions and the TTLs of keys.
func (d *Dialog) readBack(ctx context.Context, keys []string) {
	for some := range slices.Chunk(keys, 200) {
		in := &storepb.TxnRequest{}
		for _, key := range some {
			in.Operations = append(in.Operations,
				wrap(&storepb.Operation{}, &storepb.GetRequest{Key: []byte(key)}), wrap(&storepb.Operation{}, &storepb.GetTTLRequest{Key: []byte(key)}))
		}
		callStore(ctx, d, "Store.Txn", storepb.StoreClient.Txn, in, (*prediction).txn)
	}
}

// Put writes a key without a TTL.
func (d *Dialog) Put(ctx context.Context, key string) {
	d.put(ctx, &storepb.PutRequest{Key: []byte(key), Value: []byte(d.value())})
}

func (d *Dialog) put(ctx context.Context, in *storepb.PutRequest) {
	put := wrap(&storepb.Operation{}, in)
	callStore(ctx, d, "Store.Txn", storepb.StoreClient.Txn, &storepb.TxnRequest{Operations: []*storepb.Operation{put}}, (*prediction).txn)
}

// Audit compares all keys with the model, which then knows all versions.
func (d *Dialog) Audit(ctx context.Context) {
	callStore(ctx, d, "Store.List", storepb.StoreClient.List, &storepb.ListRequest{Prefix: []byte(d.Prefix)}, (*prediction).listPage)
	d.readBack(ctx, d.Keys.All())
}

// keySteps returns the steps for the calls on keys.
func (d *Dialog) keySteps() []dialog.Step {
	return append(d.kvSteps(), []dialog.Step{
		single(d, "Store.Get", 2, storepb.StoreClient.Get),
		single(d, "Store.Put", 8, storepb.StoreClient.Put),
		single(d, "Store.Delete", 2, storepb.StoreClient.Delete),
		single(d, "Store.Increment", 3, storepb.StoreClient.Increment),
		single(d, "Store.GetTTL", 2, storepb.StoreClient.GetTTL),
		single(d, "Store.SetTTL", 3, storepb.StoreClient.SetTTL),
		{Method: "Store.Txn", Weight: 16, Do: d.txn},
		{Method: "Store.List", Weight: 8, Do: d.list},
		{Method: "Store.DeleteRange", Weight: 2, Do: d.deleteRange},
	}...)
}

func (d *Dialog) txn(ctx context.Context) {
	in := dialog.AtTheEdge(d.Session, func() (*storepb.TxnRequest, []dialog.Need) {
		in := draw(d, &storepb.TxnRequest{})
		if d.OneIn(2) {
			in.Conditions = nil
		}
		p := d.predict(in)
		p.txn(in, nil)
		return in, p.Needs
	})
	if d.OneIn(60) {
		in.Operations = append(in.Operations, &storepb.Operation{})
	}
	d.transact(ctx, "Store.Txn", in, func(ctx context.Context, store storepb.StoreClient) (*storepb.TxnResponse, result) {
		return invoke(ctx, store, storepb.StoreClient.Txn, in)
	})
}

// mayOmitPrefix sometimes leaves a range to its bounds, which are keys of the dialog.
func (d *Dialog) mayOmitPrefix(prefix *[]byte, start, end []byte) {
	if len(start) > 0 && len(end) > 0 && d.OneIn(2) {
		*prefix = nil
	}
}

func (d *Dialog) list(ctx context.Context) {
	in := draw(d, &storepb.ListRequest{})
	d.mayOmitPrefix(&in.Prefix, in.Start, in.End)
	name := "Go Store.List"
	send := d.listInGo
	predict := (*prediction).list
	if d.OneIn(2) || d.Go == nil {
		name = "KV.List"
		send = d.listInKV
		predict = (*prediction).listPage
	}
	if d.OneIn(2) || len(in.After) > 0 || len(d.predict(in).errors) > 0 {
		callStore(ctx, d, "Store.List", storepb.StoreClient.List, in, (*prediction).listPage)
		return
	}
	call(ctx, d, name, in, predict, func(ctx context.Context) (*storepb.ListResponse, result) { return send(ctx, in) })
}

func (d *Dialog) deleteRange(ctx context.Context) {
	in := draw(d, &storepb.DeleteRangeRequest{})
	d.mayOmitPrefix(&in.Prefix, in.Start, in.End)
	if d.Alone && d.OneIn(10) {
		in = &storepb.DeleteRangeRequest{AllKeys: !d.OneIn(4), InSteps: in.InSteps}
	}
	// In steps, the Go client needs the permission to write only the keys that it finds.
	isChecked := !in.InSteps || d.Condition.Grants == nil
	if d.OneIn(3) && d.suitsGo(in) && !in.AllKeys && len(in.Prefix) > 0 && isChecked {
		call(ctx, d, "Go Store.DeleteRange", in, (*prediction).deleteRange, func(ctx context.Context) (*storepb.DeleteRangeResponse, result) {
			return d.deleteRangeInGo(ctx, in)
		})
		return
	}
	callStore(ctx, d, "Store.DeleteRange", storepb.StoreClient.DeleteRange, in, (*prediction).deleteRange)
}
