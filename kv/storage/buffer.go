package storage

import (
	"bytes"
	"hash/maphash"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// writeBuffer collects batches in a hash table, and passes them to Pebble as a single batch sorted
// by key. Inserting a random key into Pebble's skip list misses the CPU cache at nearly every step,
// while inserting keys in order hardly ever does. In addition, keys that every batch rewrites, such
// as the applied index and the sessions, reach Pebble only once.
//
// Two tables alternate, so that writers can continue while one table is handed over to Pebble.
// The buffer needs no log: a crash loses a suffix of the batches, as it does with an unflushed
// memtable. Its cost is that a scan or a snapshot must first wait until the buffer is applied.
type writeBuffer struct {
	// limit is the size at which a table is handed over.
	limit int
	// commit applies a batch to Pebble.
	commit func(*pebble.Batch) error

	// turn is locked from the start of a hand-over to its end. It guards the next three fields.
	turn  sync.Mutex
	batch *pebble.Batch
	order []int32
	// failed is the error of a hand-over. It is final, and the older table then stays unchanged.
	failed error

	mu sync.RWMutex
	// active receives the writes. older is being handed over, or empty.
	active, older *writeTable
}

// bufferShare is the ratio of the size of a memtable to the size of a buffer table. The more keys
// are inserted together, the closer they are in the skip list.
const bufferShare = 16

func newWriteBuffer(db *pebble.DB, limit int, commit func(*pebble.Batch) error) *writeBuffer {
	return &writeBuffer{
		limit: limit, commit: commit, batch: db.NewBatch(pebble.WithMaxRetainedSizeBytes(2 * limit)),
		active: newWriteTable(), older: newWriteTable(),
	}
}

// takes reports whether a batch without range deletions is small enough to buffer.
func (w *writeBuffer) takes(b *pebble.Batch) bool { return b.Len() <= w.limit/4 }

// add makes a batch of sets and deletes visible to get. It waits if both tables are full.
func (w *writeBuffer) add(b *pebble.Batch) error {
	full, err := w.insert(b)
	if !full || err != nil {
		return err
	}
	w.turn.Lock()
	if w.failed != nil || !w.swap(w.limit) { // another writer may have been first
		defer w.turn.Unlock()
		return w.failed
	}
	go func() {
		defer w.turn.Unlock()
		w.failed = w.handOver()
	}()
	return nil
}

func (w *writeBuffer) insert(b *pebble.Batch) (full bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for r := b.Reader(); ; {
		kind, key, value, ok, err := r.Next()
		if !ok {
			return w.active.size() >= w.limit, err
		}
		w.active.set(key, value, kind == pebble.InternalKeyKindDelete)
	}
}

// get returns a copy of the newest value of key. If known is false, the key must be read from
// Pebble.
func (w *writeBuffer) get(key []byte) (value []byte, found, known bool) {
	w.mu.RLock()
	defer w.mu.RUnlock()
	hash := hashKey(key)
	for _, t := range [...]*writeTable{w.active, w.older} {
		if e := t.find(hash, key); e != nil {
			if e.deleted {
				return nil, false, true
			}
			return append([]byte{}, t.value(e)...), true, true
		}
	}
	return nil, false, false
}

// drain returns once everything added before the call has been applied to Pebble.
func (w *writeBuffer) drain() error {
	w.turn.Lock()
	defer w.turn.Unlock()
	if w.failed == nil && w.swap(1) {
		w.failed = w.handOver()
	}
	return w.failed
}

// wait returns when no hand-over is in progress.
func (w *writeBuffer) wait() {
	w.turn.Lock()
	defer w.turn.Unlock()
}

// swap makes the active table the older one, if it has at least that size. The caller holds turn.
func (w *writeBuffer) swap(least int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.active.size() < least {
		return false
	}
	w.active, w.older = w.older, w.active
	return true
}

// handOver applies the older table as one batch (STO-1), and empties it. The caller holds turn.
func (w *writeBuffer) handOver() error {
	t := w.older
	w.order = w.order[:0]
	for i := range t.entries {
		w.order = append(w.order, int32(i))
	}
	if !t.mostlyAscending() {
		slices.SortFunc(w.order, func(a, b int32) int { return bytes.Compare(t.key(&t.entries[a]), t.key(&t.entries[b])) })
	}
	for _, i := range w.order { // only indexed batches can fail here
		if e := &t.entries[i]; e.deleted {
			_ = w.batch.Delete(t.key(e), nil)
		} else {
			_ = w.batch.Set(t.key(e), t.value(e), nil)
		}
	}
	if err := w.commit(w.batch); err != nil {
		return err
	}
	w.batch.Reset()
	w.mu.Lock()
	defer w.mu.Unlock()
	t.reset()
	return nil
}

// writeTable holds the latest write of each key. It contains no pointers for the garbage collector
// to follow, and the cost of emptying it is proportional to its number of entries.
type writeTable struct {
	// buckets holds the index of the first entry of each chain, plus one.
	buckets []int32
	entries []writeEntry
	// keys are stored separately from values, so that sorting reads little memory.
	keys, values []byte
}

type writeEntry struct {
	hash uint32
	// next is the index of the next entry of the chain, plus one.
	next                    int32
	keyAt, keyLen           int32
	valueAt, valueLen, room int32
	deleted                 bool
}

const (
	tableBuckets = 1 << 14
	entryBytes   = 32
)

var keySeed = maphash.MakeSeed()

func hashKey(key []byte) uint32 { return uint32(maphash.Bytes(keySeed, key)) }

func newWriteTable() *writeTable { return &writeTable{buckets: make([]int32, tableBuckets)} }

func (t *writeTable) size() int { return len(t.keys) + len(t.values) + entryBytes*len(t.entries) }

func (t *writeTable) key(e *writeEntry) []byte   { return t.keys[e.keyAt:][:e.keyLen] }
func (t *writeTable) value(e *writeEntry) []byte { return t.values[e.valueAt:][:e.valueLen] }

// longRun is the average length of ascending runs of keys from which sorting does not pay.
const longRun = 32

// mostlyAscending reports whether the keys were written in long ascending runs, as by a restore.
// Sorting those would take 8 % of a node's time.
func (t *writeTable) mostlyAscending() bool {
	allowed := len(t.entries) / longRun
	for i := 1; i < len(t.entries) && allowed >= 0; i++ {
		if bytes.Compare(t.key(&t.entries[i-1]), t.key(&t.entries[i])) > 0 {
			allowed--
		}
	}
	return allowed >= 0
}

func (t *writeTable) find(hash uint32, key []byte) *writeEntry {
	for n := t.buckets[hash%tableBuckets]; n != 0; n = t.entries[n-1].next {
		if e := &t.entries[n-1]; e.hash == hash && bytes.Equal(t.key(e), key) {
			return e
		}
	}
	return nil
}

func (t *writeTable) set(key, value []byte, deleted bool) {
	hash := hashKey(key)
	e := t.find(hash, key)
	if e == nil {
		bucket := &t.buckets[hash%tableBuckets]
		t.entries = append(t.entries, writeEntry{hash: hash, next: *bucket, keyAt: int32(len(t.keys)), keyLen: int32(len(key))})
		t.keys = append(t.keys, key...)
		*bucket, e = int32(len(t.entries)), &t.entries[len(t.entries)-1]
	}
	e.valueLen, e.deleted = int32(len(value)), deleted
	if e.valueLen <= e.room {
		copy(t.value(e), value)
		return
	}
	e.valueAt, e.room = int32(len(t.values)), e.valueLen
	t.values = append(t.values, value...)
}

func (t *writeTable) reset() {
	for i := range t.entries {
		t.buckets[t.entries[i].hash%tableBuckets] = 0
	}
	t.entries, t.keys, t.values = t.entries[:0], t.keys[:0], t.values[:0]
}
