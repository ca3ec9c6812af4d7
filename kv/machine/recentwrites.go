package machine

import (
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// recentWrites remembers the keys that a machine has put or deleted lately, so that a range read
// can be validated at a cost that does not depend on the size of the range. It is not replicated,
// and records only while range reads are in use.
type recentWrites struct {
	// limit bounds the memory in bytes. It is 0 while nothing is recorded.
	limit int
	// since is the index after which all writes are known.
	since uint64
	// keys is the concatenation of the keys of writes.
	keys   []byte
	writes []recentWrite
	// wanted is set if a range read has begun since the limit was last reached.
	wanted bool
}

type recentWrite struct {
	// index is the last entry of the batch with the write. Views are taken only between batches.
	index uint64
	// end is where the key ends in recentWrites.keys.
	end int
}

const recentWriteBytes = 16

// start begins or continues to record. index is the applied index.
func (w *recentWrites) start(index uint64, limit int) {
	if w.limit == 0 {
		w.since = index
	}
	w.limit, w.wanted = limit, true
}

// record adds the writes of a batch that ends at index.
func (w *recentWrites) record(index uint64, batch []write) {
	for i := 0; i < len(batch) && w.limit > 0; i++ {
		w.keys = append(w.keys, batch[i].key...)
		w.writes = append(w.writes, recentWrite{index, len(w.keys)})
		if len(w.keys)+recentWriteBytes*len(w.writes) > w.limit {
			w.shrink()
		}
	}
}

// shrink forgets the older half of the writes, or stops recording if no range read needs them.
func (w *recentWrites) shrink() {
	if !w.wanted {
		*w = recentWrites{}
		return
	}
	n := (len(w.writes) + 1) / 2
	forgotten := w.writes[n-1]
	w.since, w.wanted = forgotten.index, false
	w.keys = append(w.keys[:0], w.keys[forgotten.end:]...)
	w.writes = append(w.writes[:0], w.writes[n:]...)
	for i := range w.writes {
		w.writes[i].end -= forgotten.end
	}
}

// WrittenAfter reports whether a key in a range was put or deleted after the index of a RangeView.
// known is false if the machine cannot tell, because it did not take that view or has written too
// much since.
func (m *Machine) WrittenAfter(index uint64, r kvop.Range) (written, known bool) {
	w := &m.store.recent
	if applied := m.store.meta.index; index >= applied || w.limit == 0 || index < w.since {
		return false, index == applied
	}
	for i := len(w.writes) - 1; i >= 0 && w.writes[i].index > index; i-- {
		start := 0
		if i > 0 {
			start = w.writes[i-1].end
		}
		if r.Contains(w.keys[start:w.writes[i].end]) {
			return true, true
		}
	}
	return false, true
}
