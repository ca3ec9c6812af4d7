package etcdmodel

import (
	"cmp"
	"math/rand/v2"
	"strconv"

	"github.com/holdfastdb/holdfast/internal/fields"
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
	// SharedKey, if set, is most of the keys, and SharedLease is all of the leases.
	SharedKey   []byte
	SharedLease int64
}

func pick[T any](g Generator, from ...T) T { return from[g.Rand.IntN(len(from))] }

func (g Generator) oneIn(n int) bool { return g.Rand.IntN(n) == 0 }

func (g Generator) key() []byte {
	if g.SharedKey != nil && !g.oneIn(4) {
		return g.SharedKey
	}
	return []byte(pick(g, keys...))
}

// rangeEnd selects one key, or a range that may be open-ended or empty.
func (g Generator) rangeEnd() []byte { return pick(g, nil, nil, nil, []byte{0}, g.key(), []byte("e")) }

// mayTakeAll sometimes widens a range to all keys.
func (g Generator) mayTakeAll(key, end *[]byte) {
	if g.oneIn(8) {
		*key, *end = []byte{0}, []byte{0}
	}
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

func (g Generator) anyLease() int64 {
	return cmp.Or(g.SharedLease, pick[int64](g, 1, 2, 3, 256, -1, -2))
}

// Lease returns the ID of a lease that probably exists, or else 0.
func (g Generator) Lease() int64 {
	if g.oneIn(10) || g.SharedLease != 0 {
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
		return g.Compact()
	case n < 52:
		return g.Grant()
	case n < 60:
		return &etcdpb.Command{Revoke: &etcdpb.LeaseRequest{ID: g.Lease()}}
	case n < 76:
		return &etcdpb.Command{Renew: []uint64{uint64(g.Lease()), uint64(g.Lease())}[g.Rand.IntN(2):]}
	case n < 200:
		return &etcdpb.Command{Op: &etcdpb.RequestOp{RequestPut: g.Put()}}
	case n < 230:
		return &etcdpb.Command{Op: &etcdpb.RequestOp{RequestDeleteRange: g.Delete()}}
	}
	return &etcdpb.Command{Op: &etcdpb.RequestOp{RequestTxn: g.Txn(2, true)}}
}

// Compact returns a compaction.
func (g Generator) Compact() *etcdpb.Command {
	return &etcdpb.Command{Compact: &etcdpb.CompactionRequest{Revision: g.revision()}}
}

// Grant returns the grant of a lease with an ID.
func (g Generator) Grant() *etcdpb.Command {
	return &etcdpb.Command{Grant: &etcdpb.LeaseGrantRequest{ID: g.anyLease(), TTL: pick[int64](g, 0, 2, 2, 2, 2, 3, 3, 9e9, 9e9+1)}}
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
		return &etcdpb.Query{Txn: g.Txn(1, false)}
	case 1:
		return &etcdpb.Query{Lease: &etcdpb.LeaseRequest{ID: g.Lease(), Keys: g.oneIn(2)}}
	case 2:
		return &etcdpb.Query{Leases: true}
	}
	return &etcdpb.Query{Page: g.Range(), PageSize: pick[uint32](g, 0, 1, 2, 3)}
}

// Count returns a query for a range that counts more keys than it returns.
func (g Generator) Count() *etcdpb.Query {
	req := &etcdpb.RangeRequest{
		Key: pick(g, []byte{0}, g.key()), RangeEnd: pick(g, []byte{0}, []byte{0}, g.key()),
		Revision: pick(g, 0, g.revision()), Limit: 1, CountOnly: g.oneIn(2),
	}
	return &etcdpb.Query{Page: req, PageSize: pick[uint32](g, 0, 0, 2, 5)}
}

// values has the values for the fields of requests.
func (g Generator) values() fields.Values {
	rarely := func(n int) func() any { return func() any { return g.oneIn(n) } }
	filter := func() any {
		if g.oneIn(12) {
			return g.revision()
		}
		return int64(0)
	}
	return fields.Values{
		"key":       func() any { return g.key() },
		"range_end": func() any { return g.rangeEnd() },
		"value":     func() any { return g.value() },
		"lease":     func() any { return pick(g, 0, g.Lease()) },
		"limit":     func() any { return pick[int64](g, 0, 0, -1, 1, 2, 3) },
		"revision":  func() any { return pick(g, 0, 0, 0, 0, -1, g.revision(), g.revision(), g.revision()) },
		"start_revision": func() any {
			return pick(g, 0, 0, g.revision(), g.revision(), g.Model.FirstWatchable(), g.Model.Revision()+1+g.Rand.Int64N(5))
		},
		"watch_id":  func() any { return int64(0) },
		"keys_only": rarely(5), "count_only": rarely(10), "ignore_value": rarely(15), "ignore_lease": rarely(15),
		"min_mod_revision": filter, "max_mod_revision": filter, "min_create_revision": filter, "max_create_revision": filter,
	}
}

// Watch returns a valid request for a watch without an ID.
func (g Generator) Watch() *etcdpb.WatchCreateRequest {
	req := fields.Fill(&etcdpb.WatchCreateRequest{}, g.Rand, g.values())
	g.mayTakeAll(&req.Key, &req.RangeEnd)
	if len(req.RangeEnd) > 0 && !selects(req.Key, req.RangeEnd, req.Key) {
		req.RangeEnd = []byte{0}
	}
	if !g.oneIn(3) {
		req.Filters = nil
	}
	return req
}

// Put returns a put.
func (g Generator) Put() *etcdpb.PutRequest {
	req := fields.Fill(&etcdpb.PutRequest{}, g.Rand, g.values())
	if req.IgnoreValue && !g.oneIn(10) {
		req.Value = nil
	}
	if req.IgnoreLease && !g.oneIn(10) {
		req.Lease = 0
	}
	if g.oneIn(200) {
		req.Key = nil
	}
	return req
}

// Delete returns a deletion.
func (g Generator) Delete() *etcdpb.DeleteRangeRequest {
	req := fields.Fill(&etcdpb.DeleteRangeRequest{}, g.Rand, g.values())
	g.mayTakeAll(&req.Key, &req.RangeEnd)
	return req
}

// Range returns a valid range.
func (g Generator) Range() *etcdpb.RangeRequest {
	req := fields.Fill(&etcdpb.RangeRequest{}, g.Rand, g.values())
	g.mayTakeAll(&req.Key, &req.RangeEnd)
	if g.oneIn(2) {
		req.SortOrder, req.SortTarget = etcdpb.RangeRequest_NONE, etcdpb.RangeRequest_KEY
	}
	return req
}

// compare returns a comparison, usually with what its first key has now.
func (g Generator) compare() *etcdpb.Compare {
	c := &etcdpb.Compare{Target: etcdpb.Compare_CompareTarget(g.Rand.IntN(5)), Result: etcdpb.Compare_CompareResult(max(0, g.Rand.IntN(6)-2))}
	c.Key, c.RangeEnd = g.key(), g.rangeEnd()
	g.mayTakeAll(&c.Key, &c.RangeEnd)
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

// Txn returns a transaction with at most depth levels of nested ones.
func (g Generator) Txn(depth int, writes bool) *etcdpb.TxnRequest {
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
		return &etcdpb.RequestOp{RequestTxn: g.Txn(depth-1, writes)}
	case n < 3 || !writes:
		return &etcdpb.RequestOp{RequestRange: g.Range()}
	case n < 5:
		return &etcdpb.RequestOp{RequestDeleteRange: g.Delete()}
	}
	return &etcdpb.RequestOp{RequestPut: g.Put()}
}
