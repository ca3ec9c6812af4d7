package mixed

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// stepKind is the kind of a step in the Go client and in the gRPC API. keepTTL is the variant of
// the latter for Step.KeepTTL.
type stepKind struct {
	client        core.Kind
	wire, keepTTL kvpb.OpKind
}

var stepKinds = map[string]stepKind{
	Get:         {client: core.Get, wire: kvpb.OpKind_GET},
	GetTTL:      {client: core.Get, wire: kvpb.OpKind_GET_TTL},
	Put:         {client: core.Put, wire: kvpb.OpKind_PUT, keepTTL: kvpb.OpKind_PUT_KEEP_TTL},
	Delete:      {client: core.Delete, wire: kvpb.OpKind_ERASE},
	Increment:   {client: core.Increment, wire: kvpb.OpKind_INCREMENT, keepTTL: kvpb.OpKind_INCREMENT_KEEP_TTL},
	Expire:      {client: core.Expire, wire: kvpb.OpKind_EXPIRE},
	GrantLease:  {client: core.BeginLease, wire: kvpb.OpKind_LEASE},
	RenewLease:  {client: core.KeepLease, wire: kvpb.OpKind_KEEP_LEASE},
	RevokeLease: {client: core.EndLease, wire: kvpb.OpKind_END_LEASE},
}

// condition has the Go client's kinds for a put and a get with a condition, and the condition in
// the gRPC API.
type condition struct {
	put, get core.Kind
	wire     kvpb.Condition
}

var conditions = map[string]condition{
	"":        {core.Put, core.Get, kvpb.Condition_NONE},
	IfAbsent:  {core.PutIfAbsent, core.RequireAbsent, kvpb.Condition_ABSENT},
	IfVersion: {core.CASVersion, core.RequireVersion, kvpb.Condition_VERSION_IS},
	IfValue:   {core.CASValue, core.RequireValue, kvpb.Condition_VALUE_IS},
}

var expireConditions = map[string]core.ExpireIf{
	"": 0, "no-ttl": core.IfNoTTL, "ttl": core.IfTTL, "longer": core.IfLonger, "shorter": core.IfShorter,
}

// leaseIDs is added to Step.Lease to get the ID of a lease.
const leaseIDs = kvop.LeaseBit | 0x6d69786564<<16

// Memory is what clients last saw of each key. Conditions expect that, so that many of them hold
// and many fail. The zero value is ready to use. A Memory is not safe for concurrent use.
type Memory struct {
	seen map[string]core.Pair
}

// Observe remembers the results of an operation that succeeded.
func (m *Memory) Observe(op *core.Op, r *core.Result) {
	if m.seen == nil {
		m.seen = map[string]core.Pair{}
	}
	see := func(key, written []byte, r *core.ItemResult) {
		if r.Version == 0 {
			return
		}
		value := r.Value
		if len(value) == 0 && !r.Found {
			value = written
		}
		m.seen[string(key)] = core.Pair{Value: value, Version: r.Version}
	}
	see(op.Key, op.Value, &r.ItemResult)
	for i := range min(len(op.Items), len(r.Items)) {
		see(op.Items[i].Key, op.Items[i].Value, &r.Items[i])
	}
}

// Item returns a step as an item of the Go client.
func (m *Memory) Item(s *Step) core.Item {
	it := core.Item{
		Kind: stepKinds[s.Op].client, Key: []byte(s.Key), Delta: s.Delta, TTL: s.TTL,
		KeepTTL: s.KeepTTL, ReadTTL: s.Op == GetTTL, ExpireIf: expireConditions[s.ExpireIf],
	}
	switch s.Op {
	case Put:
		it.Kind, it.Value = conditions[s.If].put, []byte(s.Value)
	case Get:
		it.Kind = conditions[s.If].get
	}
	switch seen := m.seen[s.Key]; s.If {
	case IfVersion:
		it.ExpectVersion = max(seen.Version, 1)
	case IfValue:
		it.ExpectValue = seen.Value
	}
	if s.Lease != 0 {
		it.Lease = leaseIDs + uint64(s.Lease)
	}
	return it
}

// Op returns the operation of a Single, a Batch, a MultiGet, a MultiPut or a List, or of the first
// page of a Scan. It has no deadline, and no guard for Call.Lock.
func (m *Memory) Op(c *Call) core.Op {
	var op core.Op
	switch c.Op {
	case Single:
		it := m.Item(&c.Steps[0])
		op = core.Op{
			Kind: it.Kind, Key: it.Key, Value: it.Value, ExpectVersion: it.ExpectVersion, ExpectValue: it.ExpectValue, Delta: it.Delta,
			Lease: it.Lease, TTL: it.TTL, KeepTTL: it.KeepTTL, ReadTTL: it.ReadTTL, ExpireIf: it.ExpireIf,
		}
	case Scan:
		op = core.Op{Kind: core.Scan, Prefix: []byte(c.Prefix), Limit: c.Page}
	case List:
		op = core.Op{Kind: core.List, List: c.ListSpec()}
	default:
		op.Kind = map[string]core.Kind{Batch: core.Batch, MultiGet: core.MultiGet, MultiPut: core.MultiPut}[c.Op]
		for i := range c.Steps {
			op.Items = append(op.Items, m.Item(&c.Steps[i]))
		}
	}
	op.Stale, op.Follower, op.NoSession = c.Read == Stale, c.Read == Follower, c.NoSession
	return op
}

// ListSpec returns the arguments of a List, or of the list with which a Txn begins.
func (c *Call) ListSpec() *core.ListSpec {
	return &core.ListSpec{Prefix: []byte(c.Prefix), Limit: c.Page}
}

// Request returns the gRPC request of a call whose Op is Request. It names no partition.
func (m *Memory) Request(c *Call) *kvpb.Request {
	req := &kvpb.Request{Kind: kvpb.RequestKind_WRITE}
	for i := range c.Steps {
		s := &c.Steps[i]
		it, kind := m.Item(s), stepKinds[s.Op].wire
		switch {
		case s.KeepTTL:
			kind = stepKinds[s.Op].keepTTL
		case s.Op == Put && (s.TTL != 0 || s.Lease != 0):
			kind = kvpb.OpKind_LEASED_PUT
		}
		req.Ops = append(req.Ops, &kvpb.Op{
			Kind: kind, Key: it.Key, Value: it.Value, Delta: it.Delta, Lease: it.Lease, TtlMs: uint64(it.TTL / time.Millisecond),
			ExpireIf: uint32(it.ExpireIf), Cond: conditions[s.If].wire, CondVersion: it.ExpectVersion, CondValue: it.ExpectValue,
		})
	}
	return req
}

// WatchSpec returns the specification of a Watch.
func (c *Call) WatchSpec() core.WatchSpec {
	spec := core.WatchSpec{State: c.State}
	for _, s := range c.Steps {
		spec.Keys = append(spec.Keys, []byte(s.Key))
	}
	if len(spec.Keys) == 0 {
		spec.Prefix = []byte(c.Prefix)
	}
	return spec
}
