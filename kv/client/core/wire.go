package core

import "github.com/holdfastdb/holdfast/kv/kvpb"

// WireOps returns the operations that a Batch of the items sends. A server that executes a batch on
// behalf of another client authorizes these.
func WireOps(items []Item) []*kvpb.Op { return wireOps(items, false, false) }

// wireOps converts the items of a batch. keepTTL and readTTL apply to all of them.
func wireOps(items []Item, keepTTL, readTTL bool) []*kvpb.Op {
	ops, pointers := make([]kvpb.Op, len(items)), make([]*kvpb.Op, len(items))
	for i := range ops {
		p, it := &ops[i], &items[i]
		fillOp(p, it.Kind, it.Key, it.Value, it.ExpectVersion, it.ExpectValue)
		p.Delta, p.ExpireIf = it.Delta, uint32(it.ExpireIf)
		setExpiry(p, it.Lease, it.TTL)
		selectTTLVariant(p, it.KeepTTL || keepTTL, it.ReadTTL || readTTL)
		it.listed.fill(p)
		pointers[i] = p
	}
	return pointers
}
