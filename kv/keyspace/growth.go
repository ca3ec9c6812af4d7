package keyspace

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

const (
	// Kubernetes writes a revision to compactorKey before each compaction, and does not compact if
	// that fails. maxCompactorValue is enough for any revision.
	compactorKey      = "compact_rev_key"
	maxCompactorValue = 20
)

// NeedsSpace reports whether an encoded etcdpb.Command may add data, in any state of its keyspace,
// and whether it does so as a step of a load.
func NeedsSpace(command []byte) (needs, loads bool) {
	var c etcdpb.Command
	if decoding.Unmarshal(command, &c) != nil {
		return false, false // Apply rejects it.
	}
	// The first step of a load counts too, because it empties a keyspace that could not be refilled.
	loads = c.Load != nil && c.Load.Step != etcdpb.Load_FINISH && c.Load.Step != etcdpb.Load_CANCEL
	return loads || c.Grant != nil || opNeedsSpace(c.Op), loads
}

func opNeedsSpace(op *etcdpb.RequestOp) bool {
	if put := op.GetRequestPut(); put != nil {
		return string(put.Key) != compactorKey || len(put.Value) > maxCompactorValue || put.IgnoreValue
	}
	txn := op.GetRequestTxn()
	return slices.ContainsFunc(txn.GetSuccess(), opNeedsSpace) || slices.ContainsFunc(txn.GetFailure(), opNeedsSpace)
}

// Size returns the bytes of a keyspace's keys and values, and those of its history.
func (s *Set) Size(name []byte) (live, history int64) {
	k, _, _ := s.find(name)
	return k.bytes, k.historyBytes
}
