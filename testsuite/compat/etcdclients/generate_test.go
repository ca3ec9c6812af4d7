package etcdclients

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// day is the unit of TTLs, in seconds, so that no lease expires.
const day = 24 * 60 * 60

var (
	// keys are no more than 12, since etcd's sort keeps the order of equal items only up to that size.
	keys     = []string{"\x00", "a", "a\x00", "a/1", "a/2", "aa", "a\xff", "b", "b/1", "c", "\xff", "\xff\xff"}
	values   = []string{"", "1", "10", "2", "x", "\x00", "\xff"}
	leaseIDs = []int64{1, 2, 256, math.MaxInt64, -7}
)

// generator draws requests. It follows the revisions of the servers, to aim at their boundaries.
type generator struct {
	*rand.Rand
	revision, compacted int64
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// sometimes returns the value once in n times, and otherwise the zero value.
func sometimes[T any](g *generator, n int, value T) (zero T) {
	if g.oneIn(n) {
		return value
	}
	return zero
}

func (g *generator) key() []byte {
	if g.oneIn(150) {
		return nil
	}
	return []byte(pick(g, keys...))
}

// span returns a single key, or a range that may be open-ended, empty or inverted.
func (g *generator) span() (key, end []byte) {
	switch key = g.key(); g.IntN(8) {
	case 0:
		return []byte{0}, []byte{0}
	case 1:
		return key, []byte{0}
	case 2:
		return key, g.key()
	case 3, 4:
		if end = g.key(); bytes.Compare(key, end) > 0 {
			return end, key
		}
		return key, end
	}
	return key, nil
}

func (g *generator) anyRevision() int64 {
	switch g.IntN(12) {
	case 0:
		return pick[int64](g, -2, -1, 0, 1, math.MaxInt64)
	case 1, 2:
		return g.compacted + g.Int64N(3) - 1
	case 3, 4, 5, 6, 7:
		return g.revision + 2 - g.Int64N(12)
	}
	return g.compacted + g.Int64N(g.revision-g.compacted+1)
}

func (g *generator) get() *pb.RangeRequest {
	r := &pb.RangeRequest{
		Limit: sometimes(g, 2, g.Int64N(7)-1), Revision: sometimes(g, 3, g.anyRevision()),
		Serializable: g.oneIn(8), KeysOnly: g.oneIn(5), CountOnly: g.oneIn(8),
	}
	r.Key, r.RangeEnd = g.span()
	if g.oneIn(3) {
		r.Key, r.RangeEnd = []byte{0}, []byte{0}
	}
	if g.oneIn(2) {
		r.SortOrder = pb.RangeRequest_SortOrder(g.IntN(3) + sometimes(g, 60, 3))
		r.SortTarget = pb.RangeRequest_SortTarget(g.IntN(5) + sometimes(g, 60, 5))
	}
	if g.oneIn(3) {
		r.MinModRevision, r.MaxModRevision = sometimes(g, 3, g.anyRevision()), sometimes(g, 3, g.anyRevision())
		r.MinCreateRevision, r.MaxCreateRevision = sometimes(g, 3, g.anyRevision()), sometimes(g, 3, g.anyRevision())
	}
	return r
}

// streamedGet avoids a sort target without an order. etcd sorts each chunk by it, and continues
// after the chunk's last key, so that it repeats or skips keys.
func (g *generator) streamedGet() *pb.RangeRequest {
	r := g.get()
	if r.SortOrder == pb.RangeRequest_NONE {
		r.SortTarget = pb.RangeRequest_KEY
	}
	return r
}

func (g *generator) put() *pb.PutRequest {
	r := &pb.PutRequest{Key: g.key(), PrevKv: g.oneIn(2), IgnoreValue: g.oneIn(10), IgnoreLease: g.oneIn(10)}
	if !r.IgnoreValue || g.oneIn(8) {
		r.Value = []byte(pick(g, values...))
	}
	if !r.IgnoreLease || g.oneIn(3) {
		r.Lease = sometimes(g, 3, pick(g, leaseIDs...))
	}
	return r
}

func (g *generator) deletion() *pb.DeleteRangeRequest {
	r := &pb.DeleteRangeRequest{Key: g.key(), PrevKv: g.oneIn(2)}
	if g.oneIn(2) {
		r.Key, r.RangeEnd = g.span()
	}
	return r
}

func (g *generator) comparison() *pb.Compare {
	c := &pb.Compare{Result: pb.Compare_CompareResult(g.IntN(4)), Target: pb.Compare_CompareTarget(g.IntN(5))}
	c.Key, c.RangeEnd = g.span()
	operand := c.Target
	if g.oneIn(20) { // The operand is of another target, or missing.
		operand = pb.Compare_CompareTarget(g.IntN(6))
	}
	switch operand {
	case pb.Compare_VERSION:
		c.TargetUnion = &pb.Compare_Version{Version: g.Int64N(4)}
	case pb.Compare_CREATE:
		c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: sometimes(g, 2, g.anyRevision())}
	case pb.Compare_MOD:
		c.TargetUnion = &pb.Compare_ModRevision{ModRevision: sometimes(g, 2, g.anyRevision())}
	case pb.Compare_VALUE:
		c.TargetUnion = &pb.Compare_Value{Value: []byte(pick(g, values...))}
	case pb.Compare_LEASE:
		c.TargetUnion = &pb.Compare_Lease{Lease: sometimes(g, 2, pick(g, leaseIDs...))}
	}
	return c
}

func (g *generator) txn(depth int) *pb.TxnRequest {
	r := &pb.TxnRequest{Success: g.branch(depth), Failure: g.branch(depth)}
	for range pick(g, 0, 1, 1, 1, 2, 3) {
		r.Compare = append(r.Compare, g.comparison())
	}
	return r
}

func (g *generator) branch(depth int) (ops []*pb.RequestOp) {
	for range g.IntN(5 - depth) {
		op := &pb.RequestOp{}
		switch n := g.IntN(200); {
		case n == 0: // It has no request.
		case n < 80:
			op.Request = &pb.RequestOp_RequestPut{RequestPut: g.put()}
		case n < 105:
			op.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: g.deletion()}
		case n < 170 || depth == 3:
			op.Request = &pb.RequestOp_RequestRange{RequestRange: g.get()}
		default:
			op.Request = &pb.RequestOp_RequestTxn{RequestTxn: g.txn(depth + 1)}
		}
		ops = append(ops, op)
	}
	if hasDuplicateThatEtcdMisses(ops) {
		return g.branch(depth)
	}
	return ops
}

// hasDuplicateThatEtcdMisses reports whether a branch puts a key that it also deletes, in one of
// two ways that only Holdfast rejects: the deletion is open-ended, or the put is in a nested
// transaction and the deletion in a later one.
func hasDuplicateThatEtcdMisses(ops []*pb.RequestOp) bool {
	for i, a := range ops {
		for j, b := range ops {
			bothNested := i < j && a.GetRequestTxn() != nil && b.GetRequestTxn() != nil
			for _, first := range flatten(a) {
				for _, second := range flatten(b) {
					p, d := first.GetRequestPut(), second.GetRequestDeleteRange()
					if i == j || p == nil || d == nil || string(p.Key) < string(d.Key) {
						continue
					}
					inside := string(p.Key) < string(d.RangeEnd) || len(d.RangeEnd) == 0 && bytes.Equal(p.Key, d.Key)
					if string(d.RangeEnd) == "\x00" || bothNested && inside {
						return true
					}
				}
			}
		}
	}
	return false
}

// flatten returns an operation with all those that are nested in it.
func flatten(op *pb.RequestOp) []*pb.RequestOp {
	all := []*pb.RequestOp{op}
	for _, nested := range slices.Concat(op.GetRequestTxn().GetSuccess(), op.GetRequestTxn().GetFailure()) {
		all = append(all, flatten(nested)...)
	}
	return all
}

func (g *generator) watch() *pb.WatchCreateRequest {
	r := &pb.WatchCreateRequest{PrevKv: g.oneIn(2), Fragment: g.oneIn(4), WatchId: sometimes(g, 2, g.Int64N(8))}
	r.Key, r.RangeEnd = g.span()
	if revision := g.anyRevision(); g.oneIn(2) && revision != math.MaxInt64 && (revision < 0 || revision >= g.compacted) {
		r.StartRevision = revision
	}
	for range pick(g, 0, 0, 0, 1, 1, 2) {
		r.Filters = append(r.Filters, pb.WatchCreateRequest_FilterType(g.IntN(2)))
	}
	return r
}

// request draws any call except for watches and compaction.
func (g *generator) request() call {
	switch n, id := g.IntN(100), pick(g, leaseIDs...); {
	case n < 22:
		return g.call(put, g.put())
	case n < 27:
		return g.call(deleteRange, g.deletion())
	case n < 57:
		return g.call(txn, g.txn(0))
	case n < 82:
		return g.call(rangeMethod, g.get())
	case n < 88:
		return g.call(rangeStream, g.streamedGet())
	case n < 93:
		return g.call(grant, &pb.LeaseGrantRequest{ID: id, TTL: pick[int64](g, day, 2*day, 400*day, 9e9, 9e9+1)})
	case n < 95:
		return g.call(revoke, &pb.LeaseRevokeRequest{ID: id})
	case n < 96:
		return g.call(keepAlive, &pb.LeaseKeepAliveRequest{ID: id})
	case n < 99:
		return g.call(timeToLive, &pb.LeaseTimeToLiveRequest{ID: id, Keys: !g.oneIn(4)})
	}
	return g.call(leases, &pb.LeaseLeasesRequest{})
}

// call sends a quarter of the requests as JSON, in any of its spellings.
func (g *generator) call(m method, request proto.Message) call {
	c := call{method: m, request: request}
	if len(m.paths) > 0 && g.oneIn(4) {
		c.path = pick(g, m.paths...)
		c.encoding.UseProtoNames, c.encoding.UseEnumNumbers, c.encoding.EmitUnpopulated = g.oneIn(2), g.oneIn(2), g.oneIn(4)
	}
	return c
}
