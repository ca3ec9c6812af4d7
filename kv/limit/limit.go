package limit

// Name identifies a limit.
type Name string

// Observer is called each time a limit takes effect: a request is rejected or delayed, a batch is
// cut short, or a history forgets its oldest part. It is called on the event loop and on the lanes,
// and must not call the node. It is nil in production.
type Observer func(Name)

// Reached reports that a limit has taken effect.
func (o Observer) Reached(name Name) {
	if o != nil {
		o(name)
	}
}

// If reports that a limit has taken effect if reached is true. It returns reached, so that it can
// wrap the condition that enforces the limit.
func (o Observer) If(name Name, reached bool) bool {
	if reached && o != nil {
		o(name)
	}
	return reached
}

// The limits of the state machine (machine.Limits).
const (
	ValueBytes          Name = "value_bytes"
	ResultBytes         Name = "result_bytes"
	InlineResultBytes   Name = "inline_result_bytes"
	Sessions            Name = "sessions"
	SessionWindow       Name = "session_window"
	SavedResults        Name = "saved_results"
	SavedBytes          Name = "saved_bytes"
	SessionResultValues Name = "session_result_values"
	GroupResultValues   Name = "group_result_values"
	ExpiredSessions     Name = "expired_sessions"
	Sweep               Name = "sweep"
	Leases              Name = "leases"
	Prepared            Name = "prepared"
	PreparedBytes       Name = "prepared_bytes"
	LockQueues          Name = "lock_queues"
	LockQueueBytes      Name = "lock_queue_bytes"
	JournalBytes        Name = "journal_bytes"
	KeyCountBytes       Name = "key_count_bytes"
)

// The limits of a replica (replica.Config, replica.Limits).
const (
	UncommittedBytes  Name = "uncommitted_bytes"
	PendingWriteBytes Name = "pending_write_bytes"
	InflightBytes     Name = "inflight_bytes"
	WaitingReads      Name = "waiting_reads"
	ApplyResultBytes  Name = "apply_result_bytes"
	ReadJobBytes      Name = "read_job_bytes"
	ApplyBatchEntries Name = "apply_batch_entries"
	ApplyBatchBytes   Name = "apply_batch_bytes"
	PinnedIntervals   Name = "pinned_intervals"
	HashEvery         Name = "hash_every"
	OutgoingSnapshots Name = "outgoing_snapshots"
	LockWaitTimeouts  Name = "lock_wait_timeouts"
)

// The limits of watches (watch.Limits).
const (
	WatchHistoryEntries Name = "watch_history_entries"
	WatchHistoryBytes   Name = "watch_history_bytes"
	WatchReadBytes      Name = "watch_read_bytes"
	DiskWatches         Name = "disk_watches"
)

// The limits of two-phase commit (txn.Limits).
const (
	TxnRunning    Name = "txn_running"
	DeletedKeys   Name = "deleted_keys"
	TxnWaiters    Name = "txn_waiters"
	TxnReadBytes  Name = "txn_read_bytes"
	TxnHeavyBytes Name = "txn_heavy_bytes"
	TxnHeldBytes  Name = "txn_held_bytes"
	TxnAdmitted   Name = "txn_admitted"
	TxnHops       Name = "txn_hops"
	TxnForget     Name = "txn_forget"
	TxnTimeout    Name = "txn_timeout_ms"
	TxnScanEvery  Name = "txn_scan_every_ms"
	TxnQueryAfter Name = "txn_query_after_ms"
)

// The limits of reservations (reserve.Limits).
const (
	ReservationClaims   Name = "reservation_claims"
	ReservationWrites   Name = "reservation_writes"
	ReservationHold     Name = "reservation_hold_ms"
	ReservationWait     Name = "reservation_wait_ms"
	ReservationPatience Name = "reservation_patience_ms"
	// ReservationRevoked reports that a reservation has lost its protection before its time: to an
	// older reservation, to a write that had waited for too long, or to the debt of its class.
	ReservationRevoked Name = "reservation_revoked"
)

// The limits of client requests (front.Limits, front.Large).
const (
	PagePairs          Name = "page_pairs"
	PageBytes          Name = "page_bytes"
	Watches            Name = "watches"
	WatchCredit        Name = "watch_credit"
	ClusterSnapshots   Name = "cluster_snapshots"
	RangeReads         Name = "range_reads"
	KeptCuts           Name = "kept_cuts"
	RecentWriteBytes   Name = "recent_write_bytes"
	LargeWriteBytes    Name = "large_write_bytes"
	LargeAdmittedBytes Name = "large_admitted_bytes"
	LargeWaitingBytes  Name = "large_waiting_bytes"
)

// The limits of the control plane (control.Limits).
const (
	PendingChanges  Name = "pending_changes"
	ChangeConflicts Name = "change_conflicts"
	RecordPageBytes Name = "record_page_bytes"
)

// The limits of the node itself (node.Config).
const (
	LaneOperations  Name = "lane_operations"
	LaneResultBytes Name = "lane_result_bytes"
	BulkAppendBytes Name = "bulk_append_bytes"
	LogSectionBytes Name = "log_section_bytes"
)
