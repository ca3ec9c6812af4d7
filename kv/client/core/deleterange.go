package core

import "github.com/holdfastdb/holdfast/kv/kvpb"

// placeRangeDelete sends a DeleteRange to the partition of its lower bound, as a transaction. The
// node knows which other partitions can have keys of the range.
func (o *op) placeRangeDelete(sharded bool) { o.spec.Key, o.txn = o.spec.List.Range().From, sharded }

func (v *validator) checkRangeDelete(o *Op) string {
	if o.NoSession {
		return "a range delete needs a session"
	}
	return v.checkList(o.List)
}

// fillRangeDelete makes p the wire form of a DeleteRange.
func fillRangeDelete(p *kvpb.Op, s *ListSpec) {
	keys := s.Range()
	p.Kind, p.Key, p.RangeEnd = kvpb.OpKind_DELETE_RANGE, keys.From, keys.To
}
