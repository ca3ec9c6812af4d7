package kvop

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// variant is a kind together with Op.Expiry, which the wire interface folds into its kinds.
type variant struct {
	kind   Kind
	expiry bool
}

// variants is the table of operations, indexed by wire kind.
var variants = func() []variant {
	all := make([]variant, len(kvpb.OpKind_name))
	for kind, row := range table {
		all[row.wire], all[row.wireExpiry] = variant{Kind(kind), false}, variant{Kind(kind), true}
	}
	all[kvpb.OpKind_OP_UNSPECIFIED] = variant{}
	return all
}()

var conditions = [...]CondKind{
	kvpb.Condition_NONE:       CondNone,
	kvpb.Condition_ABSENT:     CondAbsent,
	kvpb.Condition_VERSION_IS: CondVersion,
	kvpb.Condition_VALUE_IS:   CondValue,
}

// KindOf returns the Kind and the value of Op.Expiry that a wire kind stands for. The Kind is not
// Valid if the wire kind is unknown.
func KindOf(wire kvpb.OpKind) (kind Kind, expiry bool) {
	if uint(wire) >= uint(len(variants)) {
		return 0, false
	}
	return variants[wire].kind, variants[wire].expiry
}

// Wire returns the wire kind of the operation. expiry selects the variant with Op.Expiry, and is
// ignored for kinds that have none.
func (k Kind) Wire(expiry bool) kvpb.OpKind {
	if expiry && k.SupportsExpiry() {
		return k.traits().wireExpiry
	}
	return k.traits().wire
}

// FromWire converts an operation that CheckWire has accepted. The result shares memory with w. A
// CHECK_RANGE for several partitions needs RangePart instead.
func FromWire(w *kvpb.Op) Op {
	kind, expiry := KindOf(w.Kind)
	op := Op{
		Kind: kind, Expiry: expiry, Key: w.Key, Value: w.Value, Delta: w.Delta,
		Lease: w.Lease, TTL: time.Duration(w.TtlMs) * time.Millisecond, If: ExpireIf(w.ExpireIf),
		Cond: conditions[w.Cond], CondVersion: w.CondVersion, CondValue: w.CondValue,
	}
	if kind.UsesRange() {
		op.RangeArgs = rangeArgsOf(w)
	}
	return op
}

var errMissing = errors.New("an operation is empty")

// CheckWire returns an error that explains why an operation from a client is invalid, or nil. It
// rejects numbers that an Op cannot represent, and everything that Op.Check rejects.
func CheckWire(w *kvpb.Op, limits Limits) error {
	if w == nil {
		return errMissing
	}
	switch kind, expiry := KindOf(w.Kind); {
	case !kind.Valid():
		return fmt.Errorf("unknown operation kind %d", w.Kind)
	case uint(w.Cond) >= uint(len(conditions)):
		return fmt.Errorf("unknown condition %d", w.Cond)
	case kind == Expire && w.ExpireIf > uint32(AllExpireIfs):
		return fmt.Errorf("expire_if must be between 0 and %d, got %d", AllExpireIfs, w.ExpireIf)
	case w.TtlMs > uint64(MaxTTL.Milliseconds()) && (expiry || kind.traits().check != nil):
		// The conversion to a time.Duration could overflow.
		return fmt.Errorf("the TTL must be between 1 and %d ms, got %d", MaxTTL.Milliseconds(), w.TtlMs)
	case kind == DeleteRange && len(w.RangeDigests) > 0:
		return errDeleteDigests
	case kind == CheckRange:
		if err := checkDigests(w.RangeDigests); err != nil {
			return err
		}
	}
	op := FromWire(w)
	return op.Check(limits)
}

// IsRenewal reports whether a request only renews a lease. Such requests overtake other writes.
func IsRenewal(r *kvpb.Request) bool {
	return len(r.Ops) == 1 && r.Ops[0].Kind == kvpb.OpKind_KEEP_LEASE
}
