package model

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// call is an atomic operation of a client.
type call struct {
	Span
	ops     []kvop.Op
	outcome core.Outcome
	stale   bool
	// shared is set for an item of a multi-put, whose log entry may have other items too.
	shared bool

	// The remaining fields are the response. at has index 0 for a read of several partitions.
	at              position
	conditionFailed bool
	results         []core.ItemResult
}

func (c *call) ok() bool { return c.outcome == core.OK }

// reads reports whether the call consists of gets without conditions.
func (c *call) reads() bool {
	for i := range c.ops {
		if c.ops[i].Kind != kvop.Get || c.ops[i].Cond != kvop.CondNone {
			return false
		}
	}
	return true
}

func (c *call) String() string { return fmt.Sprintf("%v, %s,", c.Span, describeOps(c.ops)) }

// CanRecord reports whether Record takes an operation. It takes no scan, list or watch, and nothing
// that checks or deletes a range.
func CanRecord(op *core.Op) bool {
	unknown := func(it core.Item) bool {
		_, known := itemKinds[it.Kind]
		return !known
	}
	if len(op.Items) == 0 {
		return !unknown(core.Item{Kind: op.Kind})
	}
	return !slices.ContainsFunc(op.Items, unknown)
}

// Record records an operation of the Go client for which CanRecord is true.
func (m *Model) Record(span Span, op *core.Op, outcome core.Outcome, r *core.Result) {
	items, results := op.Items, r.Items
	if len(items) == 0 {
		results = []core.ItemResult{r.ItemResult}
		items = []core.Item{{
			Kind: op.Kind, Key: op.Key, Value: op.Value, ExpectVersion: op.ExpectVersion, ExpectValue: op.ExpectValue,
			Delta: op.Delta, Lease: op.Lease, TTL: op.TTL, ExpireIf: op.ExpireIf,
		}}
	}
	var ops []kvop.Op
	for _, it := range items {
		it.KeepTTL, it.ReadTTL = it.KeepTTL || op.KeepTTL, it.ReadTTL || op.ReadTTL
		ops = append(ops, opOf(&it))
	}
	if op.Kind != core.MultiGet && op.Kind != core.MultiPut {
		m.calls = append(m.calls, &call{
			Span: span, ops: ops, outcome: outcome, stale: op.Stale,
			at: position{max(r.Partition, 1), r.Index}, conditionFailed: r.ConditionFailed, results: results,
		})
		return
	}
	for i := range ops {
		c := &call{Span: span, ops: ops[i : i+1], outcome: outcome, stale: op.Stale, shared: true}
		if i < len(results) {
			c.outcome, c.at, c.results = results[i].Outcome, position{max(results[i].Partition, 1), results[i].Index}, results[i:i+1]
		}
		m.calls = append(m.calls, c)
	}
}

// RecordRequest records a write of the gRPC API that was sent once. resp is nil if there was no
// response.
func (m *Model) RecordRequest(span Span, req *kvpb.Request, resp *kvpb.Response) {
	c := &call{Span: span, outcome: core.Failed, at: position{max(resp.GetPartition(), 1), resp.GetIndex()}}
	for _, op := range req.Ops {
		c.ops = append(c.ops, kvop.FromWire(op))
	}
	switch code := resp.GetCode(); {
	case resp == nil || code == kvpb.Code_OUTCOME_UNKNOWN:
		c.outcome = core.Unknown
	case code == kvpb.Code_OK || code == kvpb.Code_CONDITION_FAILED:
		c.outcome, c.conditionFailed = core.OK, code == kvpb.Code_CONDITION_FAILED
	}
	for _, r := range resp.GetResults() {
		c.results = append(c.results, core.ItemResult{
			Found: r.Found, Applied: r.Applied, Version: r.Version, Value: r.Value, TTL: time.Duration(r.TtlMs) * time.Millisecond,
		})
	}
	m.calls = append(m.calls, c)
}

// itemKinds gives each kind of the Go client its operation and its condition.
var itemKinds = map[core.Kind]kvop.Op{
	core.Put:            {Kind: kvop.Put},
	core.Get:            {Kind: kvop.Get},
	core.Delete:         {Kind: kvop.Delete},
	core.CASVersion:     {Kind: kvop.Put, Cond: kvop.CondVersion},
	core.CASValue:       {Kind: kvop.Put, Cond: kvop.CondValue},
	core.PutIfAbsent:    {Kind: kvop.Put, Cond: kvop.CondAbsent},
	core.Increment:      {Kind: kvop.Increment},
	core.BeginLease:     {Kind: kvop.GrantLease},
	core.KeepLease:      {Kind: kvop.RenewLease},
	core.EndLease:       {Kind: kvop.RevokeLease},
	core.RequireVersion: {Kind: kvop.Get, Cond: kvop.CondVersion},
	core.RequireValue:   {Kind: kvop.Get, Cond: kvop.CondValue},
	core.RequireAbsent:  {Kind: kvop.Get, Cond: kvop.CondAbsent},
	core.Expire:         {Kind: kvop.Expire},
}

// opOf returns the operation that an item asks for.
func opOf(it *core.Item) kvop.Op {
	op := itemKinds[it.Kind]
	op.Key, op.Value, op.Delta, op.Lease, op.TTL, op.If = it.Key, it.Value, it.Delta, it.Lease, it.TTL, kvop.ExpireIf(it.ExpireIf)
	op.CondVersion, op.CondValue = it.ExpectVersion, it.ExpectValue
	switch {
	case op.Kind == kvop.Put && (it.Lease != 0 || it.TTL != 0):
		op.Kind = kvop.LeasedPut
	case op.Kind == kvop.Put || op.Kind == kvop.Increment:
		op.Expiry = it.KeepTTL
	case op.Kind == kvop.Get:
		op.Expiry = it.ReadTTL
	}
	return op
}

// effectOf describes an operation without its condition. Operations with the same description have
// the same effect.
func effectOf(op *kvop.Op) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v %q", op.Kind, op.Key)
	switch op.Kind {
	case kvop.Put, kvop.LeasedPut:
		fmt.Fprintf(&b, " = %q", op.Value)
	case kvop.Increment:
		fmt.Fprintf(&b, " by %d", op.Delta)
	}
	if op.Lease != 0 {
		fmt.Fprintf(&b, " lease %x", op.Lease)
	}
	if op.TTL != 0 {
		fmt.Fprintf(&b, " TTL %v", op.TTL)
	}
	if op.If != 0 {
		fmt.Fprintf(&b, " expire_if %d", op.If)
	}
	if op.Expiry {
		b.WriteString(" with its TTL")
	}
	return b.String()
}

// describeOp describes an operation with its condition.
func describeOp(op *kvop.Op) string {
	switch op.Cond {
	case kvop.CondAbsent:
		return effectOf(op) + " if absent"
	case kvop.CondExists:
		return effectOf(op) + " if present"
	case kvop.CondVersion:
		return fmt.Sprintf("%s if version %d", effectOf(op), op.CondVersion)
	case kvop.CondValue:
		return fmt.Sprintf("%s if %q", effectOf(op), op.CondValue)
	}
	return effectOf(op)
}

func describeOps(ops []kvop.Op) string {
	texts := make([]string, len(ops))
	for i := range ops {
		texts[i] = describeOp(&ops[i])
	}
	return fmt.Sprintf("[%.600s]", strings.Join(texts, "; "))
}
