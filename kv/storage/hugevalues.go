package storage

import (
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// hugeValueBytes is the minimum size of a huge value. User keys never have such values. They
	// are very large prepared transactions, and results that were saved below feature level 7.
	hugeValueBytes = 4 << 20
	// maxHugeKeys is how many of the most recent keys with huge values are remembered.
	maxHugeKeys = 1024
)

// hugeValues gives each huge value a table file of its own.
//
// Pebble never splits a value between blocks, and a compaction of level 0 holds one block of each
// overlapping file in memory. That level may be 32 files deep, and every flushed file overlaps the
// others at the applied index. A file with a single key does not, so huge values are read one at a
// time, and are not rewritten with their neighbours.
type hugeValues struct {
	mu sync.Mutex
	// keys are in the order of their writes.
	keys []string
}

// note is called for each write, before it is applied.
func (h *hugeValues) note(key, value []byte) {
	if len(value) < hugeValueBytes {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.keys) == maxHugeKeys {
		h.keys = slices.Delete(h.keys, 0, 1)
	}
	h.keys = append(h.keys, string(key))
}

// fileEnd is a pebble.SpanPolicyFunc. It ends the file that begins at start before the next key
// with a huge value, or right after start if that is such a key.
func (h *hugeValues) fileEnd(start []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, key := range h.keys {
		if key == string(start) {
			return pebble.SpanPolicy{}, append([]byte(key), 0), nil
		}
		if key > string(start) && (end == nil || key < string(end)) {
			end = []byte(key)
		}
	}
	return pebble.SpanPolicy{}, end, nil
}
