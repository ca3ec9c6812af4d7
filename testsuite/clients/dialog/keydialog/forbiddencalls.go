package keydialog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfastdb/holdfast/internal/fields"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// This file lets a restricted client send requests of the wire protocol that no real client would.
// The model does not predict their responses. It requires only that none of them reveals or changes
// a key for which the client has no permission.

// userKinds are the kinds of requests that a client with some of the keys may be served.
var userKinds = []kvpb.RequestKind{
	kvpb.RequestKind_READ, kvpb.RequestKind_WRITE, kvpb.RequestKind_TXN, kvpb.RequestKind_SCAN, kvpb.RequestKind_WATCH,
	kvpb.RequestKind_RANGE, kvpb.RequestKind_RANGE_NEXT, kvpb.RequestKind_RANGE_CHECK, kvpb.RequestKind_TABLE,
	kvpb.RequestKind_OPEN_SESSION, kvpb.RequestKind_KEEP_ALIVE, kvpb.RequestKind_CLOSE_SESSION,
}

func (d *Dialog) sendForbiddenCalls(ctx context.Context) {
	const requests = 120
	if d.Condition.Grants == nil {
		return
	}
	for i := 0; i < requests && !d.Ended(); i++ {
		req := d.anyRequest()
		deletesRange := func(op *kvpb.Op) bool {
			return op.Kind == kvpb.OpKind_DELETE_RANGE && d.Condition.Permits(dialog.Need{Permission: dialog.ReadWrite, From: string(op.Key), To: string(op.RangeEnd)})
		}
		if slices.ContainsFunc(req.Ops, deletesRange) {
			continue // Its effect would have to be predicted.
		}
		var resp *kvpb.Response
		var err error
		d.Call(ctx, "KV.Do", func(ctx context.Context) { resp, err = d.sendRequest(ctx, req) })
		d.Logf("the request {%v} returned {%v} (%v)", req, resp, err)
		if err := d.checkForbiddenCall(req, resp); err != nil {
			d.Violate("kv/permissions", "the request {%v} returned {%.1000v}, but %v: the client has only %q", req, resp, err, d.Condition.Grants)
		}
		if resp.GetCode() == kvpb.Code_OK {
			d.Count("arbitrary requests served to restricted users", 1)
			d.undo(ctx, req)
		}
	}
	d.asOperator(func() { d.Audit(ctx) })
}

// anyRequest draws a request in which most fields are unset, since any of them may get it rejected.
func (d *Dialog) anyRequest() *kvpb.Request {
	focus := []byte(d.key())
	partition, _ := d.Operator.Go.PartitionOf(focus)
	key := func() any { return dialog.Pick(d.Session, focus, focus, focus, []byte(d.key())) }
	prefix := func() any { return focus[:dialog.Pick(d.Session, 0, len(d.Prefix), len(d.Prefix)+1, len(d.Prefix)+1)] }
	small := func() any { return 1 + d.Rand.Uint64N(3) }
	req := fields.Fill(&kvpb.Request{}, d.Rand, fields.Values{
		"bytes": key, "from": prefix, "to": func() any { return []byte(dialog.PrefixEnd(string(prefix().([]byte)))) },
		"scan_prefix": func() any { return dialog.Pick(d.Session, prefix(), prefix(), any([]byte(lockKeys(d.Prefix+"a")))) },
		"scan_after":  prefix, "partition": func() any { return uint64(partition) }, "partitions": func() any { return uint64(partition) },
		"uint64": small, "fixed64": small, "lease": func() any { return 1<<63 | d.Rand.Uint64N(2) },
		"uint32": func() any { return 1 + d.Rand.Uint32N(3) }, "string": func() any { return "first" },
		"sint64": func() any { return int64(1) }, "sfixed64": func() any { return int64(1) },
	})
	if d.OneIn(2) {
		req.Kind = dialog.Pick(d.Session, userKinds[:6]...)
	}
	for _, m := range fields.Messages(req) {
		for i, all := 0, m.Descriptor().Fields(); i < all.Len(); i++ {
			if field := all.Get(i); !d.keeps(field, req.Kind) {
				m.Clear(field)
			}
		}
	}
	return req
}

// usualFields has the fields that the requests of a kind usually have, besides their partition.
var usualFields = map[kvpb.RequestKind][]protoreflect.Name{
	kvpb.RequestKind_READ:  {"ops", "key"},
	kvpb.RequestKind_WRITE: {"ops", "key", "lease", "cond"},
	kvpb.RequestKind_SCAN:  {"scan_prefix", "scan_after"},
	kvpb.RequestKind_WATCH: {"scan_prefix", "watch_keys", "watch_after"},
	kvpb.RequestKind_RANGE: {"range", "from", "to", "partitions"},
}

func (d *Dialog) keeps(field protoreflect.FieldDescriptor, kind kvpb.RequestKind) bool {
	switch name := field.Name(); {
	case name == "kind", name == "partition", name == "watch_wait_ms":
		return true
	case slices.Contains(usualFields[kind], name):
		return name == "key" || !d.OneIn(4)
	}
	return d.OneIn(30)
}

// sendRequest sends a request with KV.Do, or on a stream of its own.
func (d *Dialog) sendRequest(ctx context.Context, req *kvpb.Request) (*kvpb.Response, error) {
	kv := d.kvAt(d.anyNode())
	if d.OneIn(2) {
		return kv.Do(ctx, req)
	}
	stream, err := kv.Stream(ctx)
	if err != nil {
		return nil, err
	}
	_ = stream.Send(&kvpb.RequestBatch{Requests: []*kvpb.Request{req}}) // Recv returns the cause of an error.
	for {
		batch, err := stream.Recv()
		if err != nil {
			return nil, err
		}
		for _, resp := range batch.Responses {
			return resp, nil
		}
	}
}

// checkForbiddenCall returns an error if a response, which may be nil, reveals or changes too much.
func (d *Dialog) checkForbiddenCall(req *kvpb.Request, resp *kvpb.Response) error {
	if code := resp.GetCode(); code != kvpb.Code_OK && code != kvpb.Code_CONDITION_FAILED {
		return nil
	}
	usesSession := req.Kind == kvpb.RequestKind_WRITE || req.Kind == kvpb.RequestKind_KEEP_ALIVE || req.Kind == kvpb.RequestKind_CLOSE_SESSION
	if !slices.Contains(userKinds, req.Kind) || usesSession && req.Session != 0 {
		return errors.New("it must be denied")
	}
	var needs []dialog.Need
	for _, m := range fields.Messages(resp) {
		if keyed, hasKey := m.Interface().(interface{ GetKey() []byte }); hasKey {
			needs = append(needs, dialog.Key(dialog.Read, string(keyed.GetKey())))
		}
	}
	if resp.GetRange().GetCount() > 0 {
		needs = append(needs, dialog.Need{Permission: dialog.Read, From: string(req.Range.From), To: string(req.Range.To)})
	}
	for i, r := range resp.Results {
		isRead := req.Ops[i].Kind == kvpb.OpKind_GET || req.Ops[i].Kind == kvpb.OpKind_GET_TTL
		if len(r.Value) > 0 || r.Version != 0 && (isRead || !r.Applied) {
			needs = append(needs, dialog.Key(dialog.Read, string(req.Ops[i].Key)))
		}
		if r.Applied && !isRead {
			needs = append(needs, dialog.Key(dialog.Write, string(req.Ops[i].Key)))
		}
	}
	if !d.Condition.Permits(needs...) {
		return fmt.Errorf("that needs %q", needs)
	}
	return nil
}

// undo deletes the keys that a request may rightly have written, so that the model knows them
// again.
func (d *Dialog) undo(ctx context.Context, req *kvpb.Request) {
	for _, op := range req.Ops {
		if key := string(op.Key); req.Kind == kvpb.RequestKind_WRITE && d.Condition.Permits(dialog.Key(dialog.Write, key)) {
			if _, err := d.storeAt(0).Delete(ctx, &storepb.DeleteRequest{Key: op.Key}); err != nil {
				d.Violate("store/response", "deleting %q: %v", key, err)
			}
			d.Keys.Delete(key)
		}
	}
}

// asOperator lets the operator make the calls of do.
func (d *Dialog) asOperator(do func()) {
	client := d.Client
	condition := d.Condition
	d.Client = d.Operator
	d.Condition = &dialog.Condition{Name: condition.Name}
	do()
	d.Client = client
	d.Condition = condition
}
