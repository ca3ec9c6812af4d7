package txn

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// RangeDeleteHold is how long a range delete reserves its range. It always does so before it takes
// locks, because a busy range is hardly ever free of the key locks of other transactions (TPC-9).
// The time suffices for those to end with round trips of 500 ms.
const RangeDeleteHold = 4 * time.Second

// deletesRange reports whether the transaction deletes a range. Each part then has that one
// operation.
func (t *Txn) deletesRange() bool { return kvop.RangeDelete(t.Parts[0].Ops) != nil }

// ownOps returns the operations of the coordinator partition, given the results of the
// participants. The limit of a range delete applies to all partitions together, so the coordinator
// partition gets what the participants have left of it.
func (t *Txn) ownOps(others []machine.OpResult) []kvop.Op {
	if !t.deletesRange() {
		return t.Parts[0].Ops
	}
	op := t.Parts[0].Ops[0]
	args := *op.RangeArgs
	for i := range others {
		args.FewerThan -= min(args.FewerThan, others[i].Count)
	}
	op.RangeArgs = &args
	return []kvop.Op{op}
}
