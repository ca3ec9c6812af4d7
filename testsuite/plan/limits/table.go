package limits

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/node"
)

// Limit describes one limit that plans can set.
type Limit struct {
	Name limit.Name
	// Values are the values that plans draw.
	Values []int
	// Min is the lowest value with which a healthy cluster still serves all workloads. 0 means 1.
	Min int
	// Sharded is set if the limit only matters in a sharded cluster.
	Sharded bool
	// node, client and watch apply a value. They may be nil. If all are, the workload that the
	// limit concerns applies it.
	node   func(c *node.Config, v int)
	client func(c *core.Config, v int)
	watch  func(w *core.WatchSpec, v int)
}

// The limits of a client. The limits of a node are named in package limit.
const (
	ClientOutstanding limit.Name = "client_outstanding"
	ClientQueued      limit.Name = "client_queued"
	ClientBatchItems  limit.Name = "client_batch_items"
	ClientLargeBytes  limit.Name = "client_large_bytes"
	WatchStateKeys    limit.Name = "watch_state_keys"
	WatchStateBytes   limit.Name = "watch_state_bytes"
	WatchStateReads   limit.Name = "watch_state_reads"
	BackupBlockBytes  limit.Name = "backup_block_bytes"
	RestorePairs      limit.Name = "restore_pairs"
)

// retired are the limits that no longer exist. Old plans may still set them, without effect.
var retired = []limit.Name{"unbatched_watches"}

func millis(v int) time.Duration { return time.Duration(v) * time.Millisecond }

// Table lists all limits. Add new ones at the end, so that seeds keep their other limits.
var Table = []Limit{
	{
		Name: limit.ValueBytes, Values: []int{2 << 10, 2 << 10, 4 << 10, 16 << 10}, Min: 2 << 10,
		node:   func(c *node.Config, v int) { c.Limits.MaxValue = v },
		client: func(c *core.Config, v int) { c.MaxValue = v },
	},
	{
		Name: limit.ResultBytes, Values: []int{8 << 10, 32 << 10}, Min: 8 << 10,
		node: func(c *node.Config, v int) { c.Limits.MaxResult = v },
	},
	{
		Name: limit.SavedResults, Values: []int{1, 4, 30},
		node: func(c *node.Config, v int) { c.Limits.MaxSavedResults = v },
	},
	{
		Name: limit.SavedBytes, Values: []int{1, 20, 300},
		node: func(c *node.Config, v int) { c.Limits.MaxSavedBytes = v },
	},
	{
		Name: limit.SessionResultValues, Values: []int{1, 1, 3},
		node: func(c *node.Config, v int) { c.Limits.SessionResultValues = v },
	},
	{
		Name: limit.GroupResultValues, Values: []int{3, 8, 20},
		node: func(c *node.Config, v int) { c.Limits.GroupResultValues = v },
	},
	{
		Name: limit.ExpiredSessions, Values: []int{1, 2},
		node: func(c *node.Config, v int) { c.Limits.MaxExpiredSessions = v },
	},
	{
		Name: limit.Sweep, Values: []int{2, 3, 8},
		node: func(c *node.Config, v int) { c.Limits.MaxSweep = v },
	},
	{
		Name: limit.Leases, Values: []int{12, 24}, Min: 12,
		node: func(c *node.Config, v int) { c.Limits.MaxLeases = v },
	},
	{
		Name: limit.Prepared, Values: []int{1, 2, 4}, Sharded: true,
		node: func(c *node.Config, v int) { c.Limits.MaxPrepared = v },
	},
	{
		Name: limit.PreparedBytes, Values: []int{1, 300, 4 << 10}, Sharded: true,
		node: func(c *node.Config, v int) { c.Limits.MaxPreparedBytes = v },
	},
	{
		Name: limit.InflightBytes, Values: []int{1, 300, 4 << 10},
		node: func(c *node.Config, v int) { c.MaxInflightBytes = v },
	},
	{
		Name: limit.WaitingReads, Values: []int{2, 4, 16},
		node: func(c *node.Config, v int) { c.MaxWaitingReads = v },
	},
	{
		Name: limit.ReadJobBytes, Values: []int{1, 30, 4 << 10},
		node: func(c *node.Config, v int) { c.Tuning.Replica.ReadJobBytes = v },
	},
	{
		Name: limit.ApplyBatchEntries, Values: []int{1, 2, 5},
		node: func(c *node.Config, v int) { c.Tuning.Replica.BatchEntries = v },
	},
	{
		Name: limit.ApplyBatchBytes, Values: []int{1, 200},
		node: func(c *node.Config, v int) { c.Tuning.Replica.BatchBytes = v },
	},
	{
		Name: limit.PinnedIntervals, Values: []int{1, 2},
		node: func(c *node.Config, v int) { c.Tuning.Replica.PinnedIntervals = v },
	},
	{
		Name: limit.HashEvery, Values: []int{4, 16, 50},
		node: func(c *node.Config, v int) { c.Tuning.Replica.HashEvery = v },
	},
	{
		Name: limit.OutgoingSnapshots, Values: []int{1},
		node: func(c *node.Config, v int) { c.Tuning.Replica.OutgoingSnapshots = v },
	},
	{
		Name: limit.LockWaitTimeouts, Values: []int{1, 2}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Replica.LockWaitTimeouts = v },
	},
	{
		Name: limit.WatchHistoryEntries, Values: []int{1, 4, 16},
		node: func(c *node.Config, v int) { c.Tuning.Watch.HistoryEntries = v },
	},
	{
		Name: limit.WatchHistoryBytes, Values: []int{1, 300},
		node: func(c *node.Config, v int) { c.Tuning.Watch.HistoryBytes = v },
	},
	{
		Name: limit.WatchReadBytes, Values: []int{1, 200},
		node: func(c *node.Config, v int) { c.Tuning.Watch.ReadBytes = v },
	},
	{
		Name: limit.DiskWatches, Values: []int{1, 2},
		node: func(c *node.Config, v int) { c.Tuning.Watch.DiskWatches = v },
	},
	{
		Name: limit.TxnRunning, Values: []int{1, 2, 4}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Txn.Running = v },
	},
	{
		Name: limit.TxnWaiters, Values: []int{1, 2}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Txn.Waiters = v },
	},
	{
		Name: limit.TxnReadBytes, Values: []int{4 << 10, 8 << 10}, Min: 4 << 10, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Txn.ReadBytes = v },
	},
	{
		Name: limit.TxnHeavyBytes, Values: []int{1, 20, 1 << 10}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Txn.HeavyBytes = v },
	},
	{
		Name: limit.TxnHeldBytes, Values: []int{1, 2 << 10}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Txn.HeldBytes = v },
	},
	{
		Name: limit.TxnAdmitted, Values: []int{1, 2}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Txn.Admitted = v },
	},
	{
		Name: limit.TxnHops, Values: []int{1}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Txn.Hops = v },
	},
	{
		Name: limit.TxnForget, Values: []int{1, 2}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Txn.Forget = v },
	},
	{
		Name: limit.TxnTimeout, Values: []int{500, 2000}, Min: 500, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Txn.Timeout = millis(v) },
	},
	{
		Name: limit.TxnScanEvery, Values: []int{5, 15, 50}, Min: 5, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Txn.ScanEvery = millis(v) },
	},
	{
		Name: limit.TxnQueryAfter, Values: []int{1, 1, 50}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Txn.QueryAfter = millis(v) },
	},
	{
		Name: limit.PagePairs, Values: []int{2, 5, 20},
		node: func(c *node.Config, v int) { c.Tuning.Requests.PagePairs = v },
	},
	{
		Name: limit.PageBytes, Values: []int{50, 300, 4 << 10},
		node: func(c *node.Config, v int) { c.Tuning.Requests.PageBytes = v },
	},
	{
		Name: limit.Watches, Values: []int{48, 64}, Min: 48,
		node: func(c *node.Config, v int) { c.Tuning.Requests.Watches = v },
	},
	{
		Name: limit.WatchCredit, Values: []int{1, 50},
		node: func(c *node.Config, v int) { c.Tuning.Requests.WatchCredit = v },
	},
	{
		Name: limit.ClusterSnapshots, Values: []int{1, 2},
		node: func(c *node.Config, v int) { c.Tuning.Requests.Snapshots = v },
	},
	{
		Name: limit.LargeWriteBytes, Values: []int{8, 20, 1 << 10},
		node: func(c *node.Config, v int) { c.Large.Bytes = v },
	},
	{
		Name: limit.LargeAdmittedBytes, Values: []int{1, 50, 4 << 10},
		node: func(c *node.Config, v int) { c.Large.Shared, c.Large.Alone = v, 4*v },
	},
	{
		Name: limit.LargeWaitingBytes, Values: []int{1, 100, 4 << 10},
		node: func(c *node.Config, v int) { c.Large.Waiting = v },
	},
	{
		Name: limit.PendingChanges, Values: []int{1, 2}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Control.PendingChanges = v },
	},
	{
		Name: limit.RecordPageBytes, Values: []int{1, 200}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Control.PageBytes = v },
	},
	{
		Name: limit.LaneOperations, Values: []int{1, 2}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.LaneOperations = v },
	},
	{
		Name: limit.LaneResultBytes, Values: []int{1, 100, 4 << 10}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.LaneResultBytes = v },
	},
	{
		Name: limit.BulkAppendBytes, Values: []int{150, 1 << 10},
		node: func(c *node.Config, v int) { c.Tuning.BulkAppendBytes = v },
	},
	{
		Name: limit.LogSectionBytes, Values: []int{1, 200},
		node: func(c *node.Config, v int) { c.Tuning.LogSectionBytes = v },
	},
	{
		Name: ClientOutstanding, Values: []int{2, 4, 8},
		client: func(c *core.Config, v int) { c.MaxOutstanding = v },
	},
	{
		Name: ClientQueued, Values: []int{1, 8},
		client: func(c *core.Config, v int) { c.MaxQueued = v },
	},
	{
		Name: ClientBatchItems, Values: []int{16, 32}, Min: 16,
		client: func(c *core.Config, v int) { c.MaxBatch = v },
	},
	{
		Name: ClientLargeBytes, Values: []int{10, 1 << 10},
		client: func(c *core.Config, v int) { c.LargeBytes = v },
	},
	{
		Name: WatchStateKeys, Values: []int{1, 2},
		watch: func(w *core.WatchSpec, v int) { w.StateKeys = v },
	},
	{
		Name: WatchStateBytes, Values: []int{1, 100},
		watch: func(w *core.WatchSpec, v int) { w.StateBytes = v },
	},
	{
		Name: WatchStateReads, Values: []int{1, 2}, Sharded: true,
		watch: func(w *core.WatchSpec, v int) { w.StateReads = v },
	},
	{Name: BackupBlockBytes, Values: []int{1, 100}},
	{Name: RestorePairs, Values: []int{1, 3, 10}},
	{
		Name: limit.RangeReads, Values: []int{1, 4},
		node: func(c *node.Config, v int) { c.Tuning.Requests.RangeReads = v },
	},
	{
		Name: limit.KeptCuts, Values: []int{1, 2},
		node: func(c *node.Config, v int) { c.Tuning.Requests.KeptCuts = v },
	},
	{
		Name: limit.RecentWriteBytes, Values: []int{1, 100}, Sharded: true,
		node: func(c *node.Config, v int) { c.Tuning.Requests.RecentWriteBytes = v },
	},
	{
		Name: limit.ReservationClaims, Values: []int{1, 3},
		node: func(c *node.Config, v int) { c.Tuning.Txn.Reservations.Claims = v },
	},
	{
		Name: limit.ReservationWrites, Values: []int{1, 2},
		node: func(c *node.Config, v int) { c.Tuning.Txn.Reservations.Writes = v },
	},
	{
		Name: limit.ReservationHold, Values: []int{1, 5, 30},
		node: func(c *node.Config, v int) { c.Tuning.Txn.Reservations.Hold = millis(v) },
	},
	{
		Name: limit.ReservationWait, Values: []int{1, 20},
		node: func(c *node.Config, v int) { c.Tuning.Txn.Reservations.Wait = millis(v) },
	},
	{
		Name: limit.ReservationPatience, Values: []int{1, 5},
		node: func(c *node.Config, v int) { c.Tuning.Txn.Reservations.Patience = millis(v) },
	},
	{
		Name: limit.LockQueues, Values: []int{1},
		node: func(c *node.Config, v int) { c.Limits.MaxLockQueues = v },
	},
	{
		Name: limit.LockQueueBytes, Values: []int{1, 700, 1000},
		node: func(c *node.Config, v int) { c.Limits.MaxLockQueueBytes = v },
	},
	{
		Name: limit.JournalBytes, Values: []int{1, 200},
		node: func(c *node.Config, v int) { c.Limits.MaxJournalBytes = v },
	},
	{
		Name: limit.DeletedKeys, Values: []int{1, 2, 4},
		node: func(c *node.Config, v int) { c.Tuning.Txn.DeletedKeys = v },
	},
	{
		Name: limit.KeyCountBytes, Values: []int{1, 1000, 4000},
		node: func(c *node.Config, v int) { c.Limits.KeyCountBytes = v },
	},
}
