package etcdmodel

import (
	"math/rand/v2"
	"strconv"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// keys has prefixes of other keys, and the smallest and the largest byte.
var keys = []string{"a", "b", "c", "a/1", "a/2", "a\x00", "d", "\x00", "\xff"}

// Generator draws requests on a few keys and leases. Most of them fit the state of a model, and a
// few are invalid.
type Generator struct {
	Rand *rand.Rand
	// Model is only read.
	Model *Model
}

func pick[T any](g Generator, from ...T) T { return from[g.Rand.IntN(len(from))] }

func (g Generator) oneIn(n int) bool { return g.Rand.IntN(n) == 0 }

func (g Generator) key() []byte { return []byte(pick(g, keys...)) }

// span returns one key, or a range that may be open-ended or empty.
func (g Generator) span() (key, end []byte) {
	if g.oneIn(8) {
		return []byte{0}, []byte{0}
	}
	return g.key(), pick(g, nil, nil, nil, []byte{0}, g.key(), []byte("e"))
}

func (g Generator) value() []byte {
	return pick(g, nil, []byte("x"), []byte(strconv.Itoa(g.Rand.IntN(1000))), []byte(strconv.Itoa(g.Rand.Int())))
}

// revision returns a positive revision, often one next to the compacted or the current one.
func (g Generator) revision() int64 {
	first, last := max(g.Model.compacted, 1), g.Model.Revision()
	within := first + g.Rand.Int64N(last-first+1)
	return max(1, pick(g, first-1, first, first, within, within, within, last-1, last, last+1))
}

func (g Generator) anyLease() int64 { return pick[int64](g, 1, 2, 3, 256, -1, -2) }

// lease returns the ID of a lease that probably exists, or else 0.
func (g Generator) lease() int64 {
	if g.oneIn(10) {
		return g.anyLease()
	}
	return pick(g, append(g.Model.Leases(), 0)...)
}

// Command returns a command.
func (g Generator) Command() *etcdpb.Command {
	switch n := g.Rand.IntN(400); {
	case n == 0:
		return &etcdpb.Command{Drop: true}
	case n < 24:
		return &etcdpb.Command{Compact: &etcdpb.CompactionRequest{Revision: g.revision()}}
	case n < 52:
		return &etcdpb.Command{Grant: &etcdpb.LeaseGrantRequest{ID: g.anyLease(), TTL: pick[int64](g, 0, 2, 2, 2, 2, 3, 3, 9e9, 9e9+1)}}
	case n < 60:
		return &etcdpb.Command{Revoke: &etcdpb.LeaseRequest{ID: g.lease()}}
	case n < 76:
		return &etcdpb.Command{Renew: []uint64{uint64(g.lease()), uint64(g.lease())}[g.Rand.IntN(2):]}
	case n < 200:
		return &etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: g.put()}}
	case n < 230:
		return &etcdpb.Command{Op: &etcdpb.RequestOp{RequestDeleteRange: g.delete()}}
	}
	return &etcdpb.Command{Op: &etcdpb.RequestOp{RequestTxn: g.txn(2, true)}}
}

// Settings returns a command that changes the quota, the retention time, or both. The keys alone
// can reach the smallest quota, and a few dozen changes the largest.
func (g Generator) Settings() *etcdpb.Command {
	quota := pick[int64](g, 0, 0, 0, 30, 500, 1500, 4000, -1)
	retention := pick[int64](g, 0, 1, 300, 1000, 5000)
	return pick(g, &etcdpb.Command{Quota: &quota}, &etcdpb.Command{RetentionMs: &retention}, &etcdpb.Command{Quota: &quota, RetentionMs: &retention})
}

// Query returns a query that Model.Query answers. Its page is a whole range, which is valid.
func (g Generator) Query() *etcdpb.Query {
	switch g.Rand.IntN(10) {
	case 0:
		return &etcdpb.Query{Txn: g.txn(1, false)}
	case 1:
		return &etcdpb.Query{Lease: &etcdpb.LeaseRequest{ID: g.lease(), Keys: g.oneIn(2)}}
	case 2:
		return &etcdpb.Query{Leases: true}
	}
	return &etcdpb.Query{Page: g.read(), PageSize: pick[uint32](g, 0, 1, 2, 3)}
}

// Count returns a query for a range that counts more keys than it returns.
func (g Generator) Count() *etcdpb.Query {
	req := &etcdpb.RangeRequest{
		Key: pick(g, []byte{0}, g.key()), RangeEnd: pick(g, []byte{0}, []byte{0}, g.key()),
		Revision: pick(g, 0, g.revision()), Limit: 1, CountOnly: g.oneIn(2),
	}
	return &etcdpb.Query{Page: req, PageSize: pick[uint32](g, 0, 0, 2, 5)}
}

// Watch returns a valid request for a watch without an ID.
func (g Generator) Watch() *etcdpb.WatchCreateRequest {
	req := &etcdpb.WatchCreateRequest{
		StartRevision:  pick(g, 0, 0, g.revision(), g.revision(), g.Model.FirstWatchable(), g.Model.Revision()+1+g.Rand.Int64N(5)),
		ProgressNotify: g.oneIn(2), PrevKv: g.oneIn(2), Fragment: g.oneIn(2),
	}
	if req.Key, req.RangeEnd = g.span(); len(req.RangeEnd) > 0 && !selects(req.Key, req.RangeEnd, req.Key) {
		req.RangeEnd = []byte{0}
	}
	if g.oneIn(4) {
		req.Filters = append(req.Filters, etcdpb.WatchCreateRequest_FilterType(g.Rand.IntN(2)))
	}
	return req
}

func (g Generator) put() *etcdpb.PutRequest {
	req := &etcdpb.PutRequest{Key: g.key(), PrevKv: g.oneIn(3), IgnoreValue: g.oneIn(15), IgnoreLease: g.oneIn(15)}
	if !req.IgnoreValue || g.oneIn(10) {
		req.Value = g.value()
	}
	if g.oneIn(2) && (!req.IgnoreLease || g.oneIn(10)) {
		req.Lease = g.lease()
	}
	if g.oneIn(200) {
		req.Key = nil
	}
	return req
}

func (g Generator) delete() *etcdpb.DeleteRangeRequest {
	req := &etcdpb.DeleteRangeRequest{PrevKv: g.oneIn(2)}
	req.Key, req.RangeEnd = g.span()
	return req
}

func (g Generator) read() *etcdpb.RangeRequest {
	req := &etcdpb.RangeRequest{
		Revision: pick(g, 0, 0, 0, 0, -1, g.revision(), g.revision(), g.revision()), Limit: pick[int64](g, 0, 0, -1, 1, 2, 3),
		KeysOnly: g.oneIn(5), CountOnly: g.oneIn(10),
	}
	req.Key, req.RangeEnd = g.span()
	if g.oneIn(2) {
		req.SortOrder, req.SortTarget = etcdpb.RangeRequest_SortOrder(g.Rand.IntN(3)), etcdpb.RangeRequest_SortTarget(g.Rand.IntN(5))
	}
	for _, filter := range []*int64{&req.MinModRevision, &req.MaxModRevision, &req.MinCreateRevision, &req.MaxCreateRevision} {
		if g.oneIn(12) {
			*filter = g.revision()
		}
	}
	return req
}

// compare returns a comparison, usually with what its first key has now.
func (g Generator) compare() *etcdpb.Compare {
	c := &etcdpb.Compare{Target: etcdpb.Compare_CompareTarget(g.Rand.IntN(5)), Result: etcdpb.Compare_CompareResult(max(0, g.Rand.IntN(6)-2))}
	c.Key, c.RangeEnd = g.span()
	kv := g.Model.newest().keys[string(pick(g, c.Key, c.Key, g.key()))]
	switch c.Target {
	case etcdpb.Compare_VERSION:
		c.Version = kv.GetVersion()
	case etcdpb.Compare_CREATE:
		c.CreateRevision = kv.GetCreateRevision()
	case etcdpb.Compare_MOD:
		c.ModRevision = kv.GetModRevision()
	case etcdpb.Compare_VALUE:
		c.Value = kv.GetValue()
	case etcdpb.Compare_LEASE:
		c.Lease = kv.GetLease()
	}
	return c
}

// txn returns a transaction with at most depth levels of nested ones.
func (g Generator) txn(depth int, writes bool) *etcdpb.TxnRequest {
	req := &etcdpb.TxnRequest{}
	for range g.Rand.IntN(3) {
		req.Compare = append(req.Compare, g.compare())
	}
	for _, ops := range []*[]*etcdpb.RequestOp{&req.Success, &req.Failure} {
		for range g.Rand.IntN(depth + 3) {
			// Most operations that would change a key twice are left out.
			op := g.op(depth, writes)
			with := &etcdpb.RequestOp{RequestTxn: &etcdpb.TxnRequest{Success: append(*ops, op)}}
			if checkDuplicates(with) == etcdpb.Failure_SUCCESS || g.oneIn(6) {
				*ops = with.RequestTxn.Success
			}
		}
	}
	return req
}

// Widen adds reads to a branch of a transaction, up to etcd's default limit or beyond it.
func (g Generator) Widen(txn *etcdpb.TxnRequest) {
	ops := pick(g, &txn.Success, &txn.Failure)
	for width := pick(g, 128, 129, 160, 161); len(*ops) < width; {
		*ops = append(*ops, &etcdpb.RequestOp{RequestRange: &etcdpb.RangeRequest{Key: g.key()}})
	}
}

func (g Generator) op(depth int, writes bool) *etcdpb.RequestOp {
	switch n := g.Rand.IntN(10); {
	case g.oneIn(500):
		return pick(g, &etcdpb.RequestOp{}, &etcdpb.RequestOp{RequestRange: &etcdpb.RangeRequest{Key: g.key(), SortOrder: 3}})
	case n == 0 && depth > 0:
		return &etcdpb.RequestOp{RequestTxn: g.txn(depth-1, writes)}
	case n < 3 || !writes:
		return &etcdpb.RequestOp{RequestRange: g.read()}
	case n < 5:
		return &etcdpb.RequestOp{RequestDeleteRange: g.delete()}
	}
	return &etcdpb.RequestOp{RequestPut: g.put()}
}
