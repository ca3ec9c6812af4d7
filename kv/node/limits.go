package node

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/node/front"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/txn"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/kv/watch"
)

// Tuning holds the bounds, batch sizes and history lengths that operators do not configure. Tests
// make them small, because the code that enforces them would otherwise hardly ever run.
type Tuning struct {
	Replica  replica.Limits
	Watch    watch.Limits
	Txn      txn.Limits
	Requests front.Limits
	Control  control.Limits
	// LaneOperations is the number of operations for which another apply lane pays off.
	LaneOperations int
	// LaneResultBytes limits the results that the apply jobs of one batch produce, since they stay
	// in memory until the batch is done. The remaining jobs wait for the next run of the batch.
	LaneResultBytes int
	// BulkAppendBytes is the size from which an append can delay the following messages on a slow
	// network.
	BulkAppendBytes int
	// LogSectionBytes is described at wal.Batch.SectionBytes.
	LogSectionBytes int
	// Observer is notified when any part of the node reaches a limit. It may be nil.
	Observer limit.Observer
}

func defaultTuning() Tuning {
	return Tuning{
		Replica: replica.DefaultLimits(), Watch: watch.DefaultLimits(), Txn: txn.DefaultLimits(),
		Requests: front.DefaultLimits(), Control: control.DefaultLimits(),
		LaneOperations: 8, LaneResultBytes: 8 << 20, BulkAppendBytes: 128 << 10, LogSectionBytes: wal.DefaultSectionBytes,
	}
}

func (c *Config) validateTuning() error {
	t := &c.Tuning
	r, w, x, q := &t.Replica, &t.Watch, &t.Txn, &t.Requests
	lowest := slices.Min([]int{
		r.ReadJobBytes, r.BatchEntries, r.BatchBytes, r.PinnedIntervals, r.HashEvery, r.OutgoingSnapshots, r.LockWaitTimeouts,
		w.HistoryEntries, w.HistoryBytes, w.ReadBytes, w.DiskWatches,
		x.Running, x.Waiters, x.ReadBytes, x.HeavyBytes, x.HeldBytes, x.Admitted, x.Hops, x.Forget, x.DeletedKeys,
		q.PagePairs, q.PageBytes, q.Watches, q.WatchCredit, q.Snapshots,
		q.RangeReads, q.KeptCuts, q.RecentWriteBytes,
		t.Control.PendingChanges, t.Control.Conflicts, t.Control.PageBytes,
		t.LaneOperations, t.LaneResultBytes, t.BulkAppendBytes, t.LogSectionBytes,
	})
	if lowest <= 0 || min(x.Timeout, x.ScanEvery, x.QueryAfter) <= 0 || !x.Reservations.Valid() {
		return fmt.Errorf("all limits in Tuning must be positive (start from DefaultConfig), got %+v", *t)
	}
	if x.DeletedKeys > kvop.MaxDeletedKeys {
		return fmt.Errorf("Tuning.Txn.DeletedKeys is %d, must be at most %d", x.DeletedKeys, kvop.MaxDeletedKeys)
	}
	if x.ReadBytes > c.Limits.MaxTxnRead() {
		return fmt.Errorf("Tuning.Txn.ReadBytes is %d, must be at most half of Limits.MaxResult (%d)", x.ReadBytes, c.Limits.MaxResult)
	}
	return nil
}

// shareObserver gives Tuning.Observer to the limits of all parts.
func (c *Config) shareObserver() {
	t, o := &c.Tuning, c.Tuning.Observer
	c.Limits.Observer, t.Replica.Observer, t.Watch.Observer = o, o, o
	t.Txn.Observer, t.Requests.Observer, t.Control.Observer = o, o, o
}

// Usage returns what the node holds for clients and for the transactions that it coordinates. It is
// meant for tests. The error reports a running total that differs from the measurement.
func (n *Node) Usage() (front.Usage, txn.Usage, error) {
	txns, err := n.front.Transactions.Usage()
	return n.front.Usage(), txns, err
}
