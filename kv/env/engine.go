package env

import "errors"

// ErrCorrupt is wrapped by the errors of an Engine whose files are damaged: checksums that do not
// match, malformed contents, missing files or unreadable blocks. A failed write, a full disk or an
// unsupported format version is not damage. The engine keeps working, except for the reads that
// need the damaged part.
var ErrCorrupt = errors.New("the files are damaged")

// Reader is a read-only view of an Engine or of a Batch's result.
type Reader interface {
	// Get returns a copy of the value under key and whether there is one.
	Get(key []byte) (value []byte, found bool, err error)
	// Scan calls fn for each pair with lo <= key < hi in ascending order until fn
	// returns false. The slices are only valid during the call.
	Scan(lo, hi []byte, fn func(key, value []byte) bool) error
}

// BulkReader is implemented by a Reader that can look up many keys faster than with Get.
type BulkReader interface {
	// GetEach calls fn for each of the keys that has a value, with its position in keys. The keys
	// should be in ascending order. The value is only valid during the call.
	GetEach(keys [][]byte, fn func(i int, value []byte)) error
}

// minBulkKeys is the number of keys from which it pays to set up a bulk read.
const minBulkKeys = 3

// GetEach is BulkReader.GetEach for any Reader.
func GetEach(r Reader, keys [][]byte, fn func(i int, value []byte)) error {
	if bulk, ok := r.(BulkReader); ok && len(keys) >= minBulkKeys {
		return bulk.GetEach(keys, fn)
	}
	for i, key := range keys {
		value, found, err := r.Get(key)
		if err != nil {
			return err
		}
		if found {
			fn(i, value)
		}
	}
	return nil
}

// Batch collects writes that are applied atomically: after a crash either all or none of them are
// present, and a batch survives only if all earlier batches do.
type Batch interface {
	// Set stores value under key, which has at least one byte.
	Set(key, value []byte)
	Delete(key []byte)
	// DeleteRange removes all keys in [lo, hi).
	DeleteRange(lo, hi []byte)
	// Len is the number of writes in the batch.
	Len() int
}

// Engine is the ordered key-value storage under the state machines of a node.
// It has no write-ahead log of its own: applied batches are visible at once but
// survive a crash only from the next Flush (or a flush of the engine's own
// choice) on. What survives is always a prefix of the applied batches; the Raft log
// is the redo log for the rest.
//
// An Engine is safe for concurrent readers, writers and flushes; concurrent writers must write
// different keys.
type Engine interface {
	Reader
	// NewBatch returns an empty batch.
	NewBatch() Batch
	// Apply applies a batch of this engine. Any error is final: the engine must
	// not be used further.
	Apply(b Batch) error
	// Snapshot returns a consistent read view; the caller closes it.
	Snapshot() (Snapshot, error)
	// Flush returns when everything applied before the call is durable.
	Flush() error
	// Close releases the engine without flushing.
	Close() error
}

// Snapshot is a consistent read view of an Engine at one point in time. It may be read concurrently
// with any engine call except Close, and does not block flushes. The engine retains the data that
// the snapshot can see until the snapshot is closed. A Scan that stopped is resumed by another Scan
// that starts after the last key.
type Snapshot interface {
	Reader
	// ScanBack is Scan in descending order.
	ScanBack(lo, hi []byte, fn func(key, value []byte) bool) error
	Close() error
}

// Sizer is implemented by engines that can estimate how much they hold without reading it.
type Sizer interface {
	// Size estimates how many bytes the pairs in [lo, hi) take. Data that is not yet durable may
	// not be counted.
	Size(lo, hi []byte) (uint64, error)
}

// RowCache caches, in front of an Engine, the rows that state machines have read or written.
type RowCache interface {
	// View returns an empty view, for the keys of one machine or the records of one keyspace.
	View() RowView
}

// RowView holds the cached rows of one owner. Any row may be evicted. It is safe for concurrent
// use.
type RowView interface {
	// Get returns a copy of the value.
	Get(key []byte) (version uint64, value []byte, found bool)
	// Lend calls fn with the value, if there is one. fn must not keep it, or use the cache.
	Lend(key []byte, fn func(value []byte)) (found bool)
	// Set stores a copy of the value.
	Set(key []byte, version uint64, value []byte)
	Delete(key []byte)
}
