package store

import (
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// This file converts between the messages of the service and the items of a batch.

// txnItems converts a transaction. Its conditions come first.
func txnItems(in *storepb.TxnRequest) ([]core.Item, error) {
	n := len(in.Conditions) + len(in.Operations)
	if n == 0 || n > kvop.MaxOps {
		return nil, invalidf("a transaction must have 1 to %d conditions and operations in total, got %d", kvop.MaxOps, n)
	}
	items := make([]core.Item, 0, n)
	for i, c := range in.Conditions {
		item, err := conditionItem(c)
		if err != nil {
			return nil, invalidf("condition %d: %v", i, err)
		}
		items = append(items, item)
	}
	for i, op := range in.Operations {
		item, err := operationItem(op)
		if err != nil {
			return nil, invalidf("operation %d: %v", i, err)
		}
		items = append(items, item)
	}
	return items, nil
}

func conditionItem(c *storepb.Condition) (core.Item, error) {
	item := core.Item{Kind: core.RequireAbsent, Key: c.GetKey()}
	switch expect := c.GetExpect().(type) {
	case *storepb.Condition_Version:
		if expect.Version != 0 {
			item.Kind, item.ExpectVersion = core.RequireVersion, expect.Version
		}
	case *storepb.Condition_Value:
		item.Kind, item.ExpectValue = core.RequireValue, expect.Value
	default:
		if !c.GetAbsent() {
			return item, invalidf("set version or value, or set absent to true")
		}
	}
	return item, checkSizes(&item)
}

func operationItem(op *storepb.Operation) (item core.Item, err error) {
	switch r := op.GetRequest().(type) {
	case *storepb.Operation_Get:
		item = core.Item{Kind: core.Get, Key: r.Get.GetKey()}
	case *storepb.Operation_GetTtl:
		item = core.Item{Kind: core.Get, Key: r.GetTtl.GetKey(), ReadTTL: true}
	case *storepb.Operation_Put:
		item, err = putItem(r.Put)
	case *storepb.Operation_Delete:
		item = core.Item{Kind: core.Delete, Key: r.Delete.GetKey()}
	case *storepb.Operation_Increment:
		item = core.Item{Kind: core.Increment, Key: r.Increment.GetKey(), Delta: r.Increment.GetDelta(), KeepTTL: r.Increment.GetKeepTtl()}
	case *storepb.Operation_SetTtl:
		item = core.Item{Kind: core.Expire, Key: r.SetTtl.GetKey()}
		if r.SetTtl.GetIfNoTtl() {
			item.ExpireIf = core.IfNoTTL
		}
		item.TTL, err = duration("ttl_ms", r.SetTtl.GetTtlMs(), 0, kvop.MaxTTL)
	default:
		err = invalidf("set one of get, put, delete, increment, get_ttl and set_ttl")
	}
	if err != nil {
		return item, err
	}
	return item, checkSizes(&item)
}

func putItem(in *storepb.PutRequest) (item core.Item, err error) {
	item = core.Item{Kind: core.Put, Key: in.GetKey(), Value: in.GetValue(), KeepTTL: in.GetKeepTtl()}
	switch hasTTL, hasLease := in.GetTtlMs() != 0, in.GetLease() != ""; {
	case hasTTL && hasLease, item.KeepTTL && (hasTTL || hasLease):
		err = invalidf("set at most one of ttl_ms, lease and keep_ttl")
	case hasLease:
		item.Lease, err = parseLease(in.GetLease())
	default:
		item.TTL, err = duration("ttl_ms", in.GetTtlMs(), 0, kvop.MaxTTL)
	}
	return item, err
}

func checkSizes(item *core.Item) error {
	if err := service.CheckSizes(item); err != nil {
		return invalidf("%v", err)
	}
	return nil
}

// duration converts a field with milliseconds.
func duration(field string, ms uint64, lowest, highest time.Duration) (time.Duration, error) {
	if ms < milliseconds(lowest) || ms > milliseconds(highest) {
		return 0, invalidf("%s must be between %d and %d, got %d", field, milliseconds(lowest), milliseconds(highest), ms)
	}
	return time.Duration(ms) * time.Millisecond, nil
}

// milliseconds rounds up, so that a TTL that is about to run out does not read as no TTL.
func milliseconds(d time.Duration) uint64 {
	return uint64((d + time.Millisecond - 1) / time.Millisecond)
}

func parseLease(text string) (uint64, error) {
	id, err := strconv.ParseUint(text, 16, 64)
	if err != nil || id < kvop.LeaseBit {
		return 0, invalidf("%.40q is not the ID of a lease: use the ID that GrantLease returned", text)
	}
	return id, nil
}

// resultOf converts the result of an operation.
func resultOf(item *core.Item, r *core.ItemResult) *storepb.Result {
	out := &storepb.Result{}
	switch {
	case item.Kind == core.Get && item.ReadTTL:
		out.Response = &storepb.Result_GetTtl{GetTtl: &storepb.GetTTLResponse{Found: r.Found, TtlMs: milliseconds(r.TTL)}}
	case item.Kind == core.Get:
		out.Response = &storepb.Result_Get{Get: &storepb.GetResponse{Found: r.Found, Value: r.Value, Version: r.Version}}
	case item.Kind == core.Put:
		out.Response = &storepb.Result_Put{Put: &storepb.PutResponse{Version: r.Version}}
	case item.Kind == core.Delete:
		out.Response = &storepb.Result_Delete{Delete: &storepb.DeleteResponse{Found: r.Found}}
	case item.Kind == core.Increment:
		sum, _ := strconv.ParseInt(string(r.Value), 10, 64) // a node has formatted it
		out.Response = &storepb.Result_Increment{Increment: &storepb.IncrementResponse{Value: sum, Version: r.Version}}
	case item.Kind == core.Expire:
		out.Response = &storepb.Result_SetTtl{SetTtl: &storepb.SetTTLResponse{Found: r.Found || r.Applied, Changed: r.Applied}}
	}
	return out
}
