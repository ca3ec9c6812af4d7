package core

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// OpID identifies a submitted operation. It is unique for the lifetime of its Core.
type OpID uint64

// ExpireIf restricts the keys that Expire changes. Every condition that is set must hold.
type ExpireIf uint8

const (
	// IfNoTTL requires that the key does not expire.
	IfNoTTL = ExpireIf(kvop.IfNoTTL)
	// IfTTL requires that the key expires.
	IfTTL = ExpireIf(kvop.IfTTL)
	// IfLonger requires that the new TTL is longer than the remaining one.
	IfLonger = ExpireIf(kvop.IfLonger)
	// IfShorter requires that the new TTL is shorter than the remaining one.
	IfShorter = ExpireIf(kvop.IfShorter)
)

// Item is one item of a Batch, a MultiGet or a MultiPut. Its fields have the same meaning as in Op.
//
// In a batch, Kind is any kind that applies to a single key, and a batch that consists only of Gets
// is a read. In a MultiGet it must be Get, and in a MultiPut it must be Put or Delete.
type Item struct {
	Kind             Kind
	Key              []byte
	Value            []byte
	ExpectVersion    uint64
	ExpectValue      []byte
	Delta            int64
	Lease            uint64
	TTL              time.Duration
	KeepTTL, ReadTTL bool
	ExpireIf         ExpireIf

	// listed is set in a RequireRange.
	listed *listedRange
}

// Op is an operation. Its Kind determines which of the other fields apply.
type Op struct {
	Kind  Kind
	Key   []byte
	Value []byte
	// ExpectVersion is the version that CASVersion and RequireVersion expect.
	ExpectVersion uint64
	// ExpectValue is the value that CASValue and RequireValue expect.
	ExpectValue []byte
	// Delta is the amount that Increment adds.
	Delta int64
	// Lease is the ID of a lease, whose highest bit must be set. A key that is put with a lease
	// expires with that lease.
	Lease uint64
	// LeaseUser is the user whose quota the leases that the operation creates count against. A
	// secure cluster accepts it only from its own nodes, which act on behalf of users.
	LeaseUser string
	// TTL makes a key that is put without a lease expire after this time; 0 means no expiry. An
	// expired key is deleted soon afterwards, and never early.
	TTL time.Duration
	// KeepTTL makes a write preserve the key's TTL or lease, and ReadTTL makes a Get set
	// Result.TTL. Both require feature level 6.
	KeepTTL, ReadTTL bool
	// ExpireIf is the condition of Expire.
	ExpireIf ExpireIf
	// Items are the items of a Batch, a MultiGet or a MultiPut.
	Items []Item
	// Prefix selects the keys of a Scan; an empty prefix selects all keys. If Key is set too, the
	// scan covers only the partition of that key.
	Prefix []byte
	// Limit is the maximum number of pairs in the page of a Scan, or 0 to let the node decide. The
	// node may always return fewer.
	Limit int
	// Cursor is empty for the first page of a Scan. For later pages it is Result.Cursor of the
	// previous page with the same Prefix.
	Cursor []byte
	// List holds the arguments of a List operation, and the range of a DeleteRange.
	List *ListSpec
	// Watch holds the arguments of a Watch operation.
	Watch *WatchOp
	// Stale lets any replica serve a read from its local state, which may be out of date.
	Stale bool
	// Follower lets any replica serve a linearizable read: a follower asks the leader for the
	// commit index and waits until it has applied that index (Raft dissertation, §6.4). Such reads
	// are spread over the replicas. Follower cannot be combined with Stale.
	Follower bool
	// NoSession sends a write without a session. The cluster then cannot detect duplicates, so the
	// write is not retried once it may have been applied.
	NoSession bool
	// AdmitValues, if set, limits the memory of a read that is assembled from several responses: a
	// MultiGet, a List, or a batch of Gets that spans partitions. It is called for each response
	// with the total size of the values so far. If it returns false, the response is dropped and
	// the read fails.
	AdmitValues func(bytes int) bool
	// Reservation, if set, makes a linearizable read reserve its keys, and lets a write use and end
	// that reservation. A TxnRun sets it.
	Reservation *Reservation
	// Deadline is when the operation gives up, or 0 for never.
	Deadline env.Instant
	// Tag is returned unchanged in the Completion.
	Tag any

	// store is set in an operation from Lease.Store.
	store *leaseCall
	// lockQuery, in a Batch or a Scan, asks about the queue of the lock whose keys begin with
	// Prefix.
	lockQuery *kvpb.LockQuery
	// renewal is set in an operation from Renewal.
	renewal bool
}

// isRead reports whether the operation is served as a read, without a log entry.
func (o *Op) isRead() bool {
	switch o.Kind {
	case Get, MultiGet, Scan, List, Watch, KeyspaceRead:
		return true
	case Batch:
		for i := range o.Items {
			if k := o.Items[i].Kind; k != Get && k != RequireRange {
				return false
			}
		}
		return true
	}
	return false
}

// Outcome says what is known about the effect of an operation.
type Outcome uint8

const (
	// OK means that the cluster executed the operation. A write was executed exactly once, although
	// its condition may have failed.
	OK Outcome = iota + 1
	// Failed means that the operation was not applied and never will be.
	Failed
	// Unknown means that a write was applied at most once, and may still be applied later. A
	// MultiPut is also Unknown if its items have different outcomes.
	Unknown
)

// String describes the outcome.
func (o Outcome) String() string {
	switch o {
	case OK:
		return "ok"
	case Failed:
		return "failed, not applied"
	case Unknown:
		return "outcome unknown"
	}
	return fmt.Sprintf("outcome %d", uint8(o))
}

// ItemResult is the result of a single-key operation or of one item.
type ItemResult struct {
	// Found reports whether the key exists, for a get or after a failed condition, or whether it
	// existed, for a delete.
	Found bool
	// Applied reports whether the item changed the store.
	Applied bool
	// Version is the version that was read or written. After a failed condition it is the key's
	// current version.
	Version uint64
	// Value is the value that was read, or the sum of an increment. After a failed condition it is
	// the key's current value.
	Value []byte
	// TTL is the key's remaining TTL, or 0 if the key does not expire.
	// It is set only for reads with ReadTTL.
	TTL time.Duration

	// The following fields are set only for the items of a MultiGet or MultiPut.

	// Outcome is the item's own outcome. If it is not OK, Err is an *Error that explains why.
	Outcome Outcome
	Err     error
	// Partition, Index and Node have the same meaning as in Result.
	Partition, Index, Node uint64
}

// Pair is a key with its value and version, as returned by a scan.
type Pair struct {
	Key, Value []byte
	Version    uint64
	// TTL is the key's remaining TTL, or 0 if it does not expire. Leased reports whether the key
	// belongs to a lease, in which case TTL is the lease's remaining time. Lease is the ID of that
	// lease, or 0 if the node is too old to report it. Only cluster snapshots set these fields.
	TTL    time.Duration
	Leased bool
	Lease  uint64
}

// Result is the result of an operation whose outcome is OK.
type Result struct {
	// ItemResult is the result of a single-key operation, or of the first item of a batch.
	ItemResult
	// ConditionFailed reports that a condition did not hold, so that nothing was changed.
	ConditionFailed bool
	// Message explains why an increment or an operation that uses a lease could not be executed.
	Message string
	// Items has one result for each item of a Batch, a MultiGet or a MultiPut.
	Items []ItemResult
	// Pairs is the page of a scan in ascending key order, as of Index in Partition. A page may be
	// empty even though more pages follow. For a List, Pairs is the whole result.
	Pairs []Pair
	// Count is the number of keys that a List has returned or counted, or that a DeleteRange has
	// deleted. More reports that the range of a List has further keys beyond its limit.
	Count int
	More  bool
	// Cursor is where the next page of a scan starts, or nil after the last page.
	Cursor []byte
	// Watched is the result of a watch.
	Watched *Watched
	// Partition and Index are the position of a write in its partition's log, or the applied index
	// at which a read was served. For a batch that spans partitions they refer to the coordinator
	// partition, and are 0 if the batch was served by reads alone.
	Partition, Index uint64
	// Lag is how long ago the replica that served a stale read was last known to be up to date.
	Lag time.Duration
	// Duplicate reports that the cluster returned the saved result of an earlier attempt.
	Duplicate bool
	// Endpoint and Node identify the server that responded.
	Endpoint int
	Node     uint64

	// lastDelete is an index after which no key of the partition was deleted, or 0 if it is
	// unknown.
	lastDelete uint64
	// lockPlace is the answer to Op.lockQuery, or nil if the node has ignored the query.
	lockPlace *kvpb.LockPlace
	// contended is set if another transaction had reserved a key that was read, or if a List has had
	// to reserve its range.
	contended bool
}

// Completion reports the end of an operation.
type Completion struct {
	Op      OpID
	Tag     any
	Outcome Outcome
	// Result is set if Outcome is OK. A MultiGet or MultiPut with another outcome still has
	// Result.Items, unless nothing was sent; in that case all items share the operation's outcome.
	Result Result
	// Err is set unless Outcome is OK.
	Err *Error
}

// Send asks the shell to send a request to an endpoint. The shell may drop the request, and may
// report that with Core.Disconnected or Core.NotSent.
type Send struct {
	Endpoint int
	Request  *kvpb.Request
	// Op is the same in all attempts of an operation. It is the result of Submit, unless the request
	// is the core's own, or is for a part of a split operation.
	Op OpID
}

// Dial asks the shell to connect to an address that the core learned from a leader hint or the
// routing table. Endpoint is the next unused number, or one that the shell has reported as Closed.
type Dial struct {
	Endpoint int
	Address  string
}

// Output is the work that the shell has to do. Its slices are valid until the next call of
// Core.Output.
type Output struct {
	Sends []Send
	Done  []Completion
	Dials []Dial
	// Hangups are the endpoints to disconnect from once their queued requests have been sent. The
	// shell then calls Core.Closed. There are no hangups unless Config.Sharded is set.
	Hangups []int
}
