package core

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// OpID names one submitted operation for the life of its Core.
type OpID uint64

// Kind is what an operation does.
type Kind uint8

const (
	// Put stores Value under Key.
	Put Kind = iota + 1
	// Get reads Key.
	Get
	// Delete deletes Key.
	Delete
	// CASVersion stores Value if the key's version is ExpectVersion (not 0).
	CASVersion
	// CASValue stores Value if the key's value equals ExpectValue.
	CASValue
	// PutIfAbsent stores Value if the key does not exist.
	PutIfAbsent
	// Batch executes Items atomically, in any partitions: all conditions hold, or nothing is changed.
	// In several partitions it needs a session and feature level 5, keys that end with a lease must
	// be in one of them, and reads cannot be Stale.
	Batch
	// MultiGet reads the keys of Items, in any partitions. Each read is linearizable (unless
	// Stale), but they are not atomic.
	MultiGet
	// MultiPut executes Items, puts and erases of distinct keys in any partitions. It is NOT
	// atomic: each item ends separately, as Result.Items tells.
	MultiPut
	// Scan reads a page of the keys that begin with Prefix, from Cursor on.
	Scan
	// Watch waits for changes in one partition; see Watcher, which makes such operations.
	Watch
	// Increment adds Delta to the decimal integer under Key, 0 if there is none. Result.Value is the
	// sum. If that is impossible, Result.ConditionFailed is set, and Result.Message says why.
	Increment
	// BeginLease begins Lease with TTL in the partition of Key, or renews it. KeepLease only renews
	// it. EndLease ends it: its keys are deleted soon after. Where a lease is needed that has ended,
	// Result.ConditionFailed is set, with a Message.
	BeginLease
	KeepLease
	EndLease
	// RequireVersion changes nothing: in a batch, it requires that the key's version is
	// ExpectVersion. RequireValue requires the value ExpectValue, RequireAbsent that there is none.
	RequireVersion
	RequireValue
	RequireAbsent
	// Expire writes the value of Key again, to end after TTL, or never if that is 0. Result.Applied
	// is false if there is no value, no time to remove, or if ExpireIf does not hold. It needs
	// feature level 6.
	Expire
)

// Erase is an alias of Delete.
const Erase = Delete

// ExpireIf says which keys Expire changes. All bits that are set must hold.
type ExpireIf uint8

const (
	// IfNoTTL requires that the key does not expire, IfTTL that it does.
	IfNoTTL ExpireIf = 1 << iota
	IfTTL
	// IfLonger requires that the key will last longer than it would have, IfShorter less long.
	IfLonger
	IfShorter
)

// String names the kind as errors do.
func (k Kind) String() string {
	switch k {
	case Put:
		return "put"
	case Get:
		return "get"
	case Delete:
		return "erase"
	case CASVersion:
		return "compare-and-set by version"
	case CASValue:
		return "compare-and-set by value"
	case PutIfAbsent:
		return "put-if-absent"
	case Batch:
		return "batch"
	case MultiGet:
		return "multi-get"
	case MultiPut:
		return "multi-put"
	case Scan:
		return "scan"
	case Watch:
		return "watch"
	case Increment:
		return "increment"
	case BeginLease, KeepLease:
		return "lease renewal"
	case EndLease:
		return "end of a lease"
	case RequireVersion:
		return "check of a version"
	case RequireValue, RequireAbsent:
		return "check of a value"
	case Expire:
		return "expire"
	}
	return fmt.Sprintf("operation %d", uint8(k))
}

// Item is one item of a batch, a MultiGet or a MultiPut. In a batch, Kind is any of Put to
// PutIfAbsent, or one from Increment on, and a batch of Gets only is a read; in a MultiGet it is
// Get, in a MultiPut Put or Delete.
type Item struct {
	Kind          Kind
	Key           []byte
	Value         []byte
	ExpectVersion uint64
	ExpectValue   []byte
	// Delta belongs to Increment.
	Delta int64
	// Lease and what follows are as in Op.
	Lease            uint64
	TTL              time.Duration
	KeepTTL, ReadTTL bool
	ExpireIf         ExpireIf
}

// Op is an operation.
type Op struct {
	Kind  Kind
	Key   []byte
	Value []byte
	// ExpectVersion belongs to CASVersion, ExpectValue to CASValue.
	ExpectVersion uint64
	ExpectValue   []byte
	// Delta belongs to Increment.
	Delta int64
	// Lease is the id of a lease, with the highest bit set. What an operation stores ends with it or,
	// without a lease, after TTL, unless that is 0 too. It is deleted then, but never before.
	Lease uint64
	TTL   time.Duration
	// KeepTTL lets a write leave the key its time or lease. ReadTTL lets a Get set Result.TTL. Both
	// need feature level 6.
	KeepTTL, ReadTTL bool
	// ExpireIf belongs to Expire.
	ExpireIf ExpireIf
	// Items belongs to Batch, MultiGet and MultiPut.
	Items []Item
	// Prefix, Limit and Cursor belong to Scan. An empty Prefix selects all keys. Limit bounds the
	// pairs of the page; with 0 the node decides, and it may always return fewer. Cursor is empty
	// for the first page, then that of the previous page of the same Prefix. With Key the scan is only
	// of the partition of that key.
	Prefix []byte
	Limit  int
	Cursor []byte
	// Watch belongs to the operation of that kind.
	Watch *WatchOp
	// Stale lets any replica answer a read from its local state.
	Stale bool
	// Follower lets any replica answer a linearizable read: a follower asks the leader for the
	// commit index and waits until it has applied it (dissertation §6.4). Such reads are spread
	// over the replicas. It excludes Stale.
	Follower bool
	// NoSession sends a write without a session. Since it could then be applied twice, it is not
	// retried once it may have been applied.
	NoSession bool
	// AdmitValues, if set, bounds the memory of a read that is gathered from several responses: a
	// MultiGet, or a batch of Gets in several partitions. It is called for each response with the
	// size of all values so far. If it returns false, the response is dropped and the read fails.
	AdmitValues func(bytes int) bool
	// Deadline is when to give up; 0 means never.
	Deadline env.Instant
	// Tag is returned in the Completion.
	Tag any
}

// isRead tells whether the operation changes nothing.
func (o *Op) isRead() bool {
	switch o.Kind {
	case Get, MultiGet, Scan, Watch:
		return true
	case Batch:
		for i := range o.Items {
			if o.Items[i].Kind != Get {
				return false
			}
		}
		return true
	}
	return false
}

// anywhere tells whether any replica may answer.
func (o *op) anywhere() bool { return o.read && (o.spec.Stale || o.spec.Follower) }

// Outcome is what is known of the effect of an operation.
type Outcome uint8

const (
	// OK: answered; for a write, decided exactly once (also if its condition failed).
	OK Outcome = iota + 1
	// Failed: certainly not applied, now or later.
	Failed
	// Unknown: a write that was applied once or not at all, possibly later. A MultiPut is also
	// Unknown if the outcomes of its items differ.
	Unknown
)

// String names the outcome.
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

// ItemResult is the result of one item.
type ItemResult struct {
	// Found: for a get, whether the key exists; for an erase, whether it existed; with a failed
	// condition, whether it exists.
	Found bool
	// Applied says that the item changed the store.
	Applied bool
	// Version is that of the value read or written, or of the actual value if the condition failed.
	Version uint64
	// Value is what was read, the sum of an increment, or the actual value if the condition failed.
	Value []byte
	// TTL, with ReadTTL, is how long the key has left, to about a second; 0 if it does not expire.
	TTL time.Duration

	// The following fields are only set for the items of a MultiGet or MultiPut.

	// Outcome is how the item ended, Err the reason if it is not OK (an *Error).
	Outcome Outcome
	Err     error
	// Partition, Index and Node are as in Result.
	Partition, Index, Node uint64
}

// Pair is a key that a scan found.
type Pair struct {
	Key, Value []byte
	Version    uint64
	// TTL is how long the key has left, or 0 if it does not expire. Leased reports whether the key
	// expires with a lease, whose remaining time TTL then is. Only snapshots set these two fields.
	TTL    time.Duration
	Leased bool
}

// Result is the result of an operation that ended OK.
type Result struct {
	// ItemResult is that of a single operation, or of a batch's first item.
	ItemResult
	// ConditionFailed says that a condition did not hold, so nothing was changed.
	ConditionFailed bool
	// Message says why an increment or the use of a lease was impossible.
	Message string
	// Items has one result for each item of a batch, a MultiGet or a MultiPut.
	Items []ItemResult
	// Pairs are a page of a scan, in ascending order, as of Index of Partition. A page may be empty
	// though there are more.
	Pairs []Pair
	// Cursor is the start of the next page of a scan, nil if there is none.
	Cursor []byte
	// Watched is the result of a watch.
	Watched *Watched
	// Partition and Index are the position of a write in its partition's log, or the applied index
	// of a read. For a batch in several partitions it is that of its home, 0 if it only read.
	Partition, Index uint64
	// Lag of a stale read: how long ago the replica last was known to be up to date.
	Lag time.Duration
	// Duplicate: the answer is the saved one of an earlier attempt.
	Duplicate bool
	// Endpoint and Node are who answered.
	Endpoint int
	Node     uint64

	// erased is an index since which no key of the partition was erased, 0 if it is unknown.
	erased uint64
}

// Completion ends one operation.
type Completion struct {
	Op      OpID
	Tag     any
	Outcome Outcome
	// Result is set if Outcome is OK. For a MultiGet or MultiPut with another outcome, Result.Items
	// is set too, unless nothing was sent: then all items have the operation's outcome.
	Result Result
	// Err is set otherwise.
	Err *Error
}

// Send is a request for an endpoint. The shell may drop it, and reports that with Disconnected or
// not at all.
type Send struct {
	Endpoint int
	Request  *kvpb.Request
}

// Dial asks the shell to connect to an endpoint that a hint or the routing table named. Its number
// is the next one, or one that the shell reported as Closed.
type Dial struct {
	Endpoint int
	Address  string
}

// Output is what the shell has to do. Its slices are valid until the next call of Core.Output.
type Output struct {
	Sends []Send
	Done  []Completion
	Dials []Dial
	// Hangups are endpoints to disconnect from, once their queued requests are sent. The shell then
	// reports Closed. There are none unless Config.Sharded.
	Hangups []int
}
