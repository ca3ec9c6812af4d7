package store

import (
	"context"
	"iter"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
)

// Store is a cluster.
type Store interface {
	// Put stores value under key.
	Put(ctx context.Context, key, value []byte) (Written, error)
	// PutFor stores value under key for a time.
	PutFor(ctx context.Context, key, value []byte, ttl time.Duration) (Written, error)
	// Get reads key.
	Get(ctx context.Context, key []byte, mode Mode) (Read, error)
	// Erase removes key.
	Erase(ctx context.Context, key []byte) (Erased, error)
	// CompareAndSet stores value if the key is as expected.
	CompareAndSet(ctx context.Context, key, value []byte, expect Expect) (Swap, error)
	// Increment adds delta to the number under key.
	Increment(ctx context.Context, key []byte, delta int64) (Counted, error)
	// GetMany reads keys, not atomically. The results are in the order of the keys. If err is not
	// nil, each result has its own.
	GetMany(ctx context.Context, keys [][]byte, mode Mode) ([]ReadOne, error)
	// PutMany stores values under different keys, not atomically. The results are as those of
	// GetMany; err is NotApplied or Denied only if nothing was changed.
	PutMany(ctx context.Context, pairs []Pair) ([]WrittenOne, error)
	// Txn executes items atomically: all conditions hold, or nothing is changed.
	Txn(ctx context.Context, items []client.Item) (Done, error)
	// Scan reads a page of the keys that begin with prefix. cursor is nil for the first page, then
	// Page.Next. limit bounds the pairs; 0 leaves that to the node. The pages together are no
	// snapshot, and keys ascend only within a partition.
	Scan(ctx context.Context, prefix, cursor []byte, limit int, mode Mode) (Page, error)
	// Sorted returns all pairs whose keys begin with prefix in the order of their keys, descending if
	// backward is set, as they are at one moment. It ends after an error.
	Sorted(ctx context.Context, prefix []byte, backward bool) iter.Seq2[Pair, error]
	// RaiseVersions makes the versions of all later writes exceed newest, and all versions that
	// earlier clusters have assigned.
	RaiseVersions(ctx context.Context, newest uint64) error
	// Watch returns the changes of keys until the context ends or an error comes.
	Watch(ctx context.Context, spec client.WatchSpec) iter.Seq2[*client.Changes, error]
	// Status returns the status of all nodes that can be found.
	Status(ctx context.Context) ([]NodeReport, error)
	// Close closes the connections.
	Close() error
}

// Written is the answer to a Put.
type Written struct {
	// Version the key got; versions of a key grow.
	Version uint64
	Place   Place
}

// Read is the answer to a Get.
type Read struct {
	Found   bool
	Value   []byte
	Version uint64
	// LagMS, of a stale read: milliseconds since the replica last was known to be up to date.
	LagMS uint64
	Place Place
}

// Erased is the answer to an Erase.
type Erased struct {
	// Found tells whether there was a value to remove.
	Found bool
	// Version of the removal, 0 if there was nothing to remove.
	Version uint64
	Place   Place
}

// Swap is the answer to a CompareAndSet.
type Swap struct {
	// Swapped tells whether the condition held and the value was stored.
	Swapped bool
	// Version written, or, if not swapped, the actual one.
	Version uint64
	// Found and Value are what the key holds if not swapped.
	Found bool
	Value []byte
	Place Place
}

// Counted is the answer to an Increment.
type Counted struct {
	Value   int64
	Version uint64
}

// Place is the partition and log index at which a call took effect, and the node that answered;
// numbers that are not known are 0.
type Place struct {
	Partition, Index, Node uint64
}

// Expect is the condition of a CompareAndSet: the first of its fields that is set.
type Expect struct {
	Absent  bool
	Version uint64
	// Value counts if neither of the others is set. It may be empty.
	Value []byte
}
