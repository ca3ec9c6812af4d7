package machine

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft"
)

// RangeView is a point-in-time view of a partition for range reads. Unlike a View, it may be taken
// while transactions are prepared, because it also holds what a Cut needs to resolve them. One
// goroutine at a time may read it, on any lane.
type RangeView struct {
	keys     layout
	snapshot env.Snapshot
	index    uint64
	versions versionState
	// prepared are the transactions that are prepared in this partition. The machine never changes
	// their operations, or the values that they write.
	prepared []*prepared
	// committed are the prepared transactions in other partitions that this partition has decided
	// to commit.
	committed []PreparedRef
	// observer is nil in production.
	observer *observation
}

// RangeView returns a view at the applied index, which the caller must close. It must be called on
// the machine's lane. It also makes the machine remember about recentBytes of the keys that it
// writes next, for WrittenAfter.
func (m *Machine) RangeView(recentBytes int) (*RangeView, error) {
	if err := m.readable(); err != nil {
		return nil, err
	}
	s, err := m.engine.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("machine: partition %d: take an engine snapshot: %w", m.Group(), err)
	}
	v := &RangeView{keys: m.store.keys, snapshot: s, index: m.store.meta.index, versions: *m.restorer.versions, observer: m.observer}
	for _, txn := range m.participant.byIndex { // the order does not matter: they write different keys
		v.prepared = append(v.prepared, txn)
	}
	for _, refs := range m.coordinator.decisions {
		v.committed = append(v.committed, refs...)
	}
	m.store.recent.start(v.index, recentBytes)
	return v, nil
}

// Group returns the partition of the view.
func (v *RangeView) Group() raft.GroupID { return v.keys.group }

// Index returns the applied index at which the view was taken.
func (v *RangeView) Index() uint64 { return v.index }

// Close releases the view.
func (v *RangeView) Close() error { return v.snapshot.Close() }

// writesIn reports whether any operation writes a key in the range.
func (e evaluated) writesIn(r kvop.Range) bool {
	if op := kvop.RangeDelete(e.ops); op != nil {
		return op.Range().Overlaps(r)
	}
	for i := range e.ops {
		if e.writes(i) && r.Contains(e.ops[i].Key) {
			return true
		}
	}
	return false
}

// appendWrites appends the last write of each key in the range. A delete has version 0.
func (e evaluated) appendWrites(dst []write, r kvop.Range, version uint64) []write {
	e = withIndex(e.ops, e.results)
	for i := range e.ops {
		key := e.ops[i].Key
		switch {
		case !e.writes(i) || !r.Contains(key) || e.lastWrite(key) != i:
		case e.puts(i):
			dst = append(dst, write{key: key, value: e.value(i), version: version})
		default:
			dst = append(dst, write{key: key})
		}
	}
	return dst
}

// keyOrder compares keys in the direction of a range read.
type keyOrder struct{ reverse bool }

func (o keyOrder) compare(a, b []byte) int {
	if o.reverse {
		return bytes.Compare(b, a)
	}
	return bytes.Compare(a, b)
}

// pendingWrites are the writes of committed transactions that a view does not have yet.
type pendingWrites struct {
	writes []write
	// deleted are the ranges that are to be deleted. Only reserved keys are written in them.
	deleted []kvop.Range
}

// each calls fn for the keys in a range, in order, until it returns false. The arguments of fn are
// only valid during the call.
func (v *RangeView) each(r kvop.Range, order keyOrder, pending pendingWrites, fn func(key, value []byte, version uint64) bool) error {
	scan := v.snapshot.Scan
	if order.reverse {
		scan = v.snapshot.ScanBack
	}
	if len(pending.deleted) == 0 {
		return eachMerged(v.keys, scan, r, order, pending.writes, fn)
	}
	return eachMerged(v.keys, scan, r, order, pending.writes, func(key, value []byte, version uint64) bool {
		for _, deleted := range pending.deleted {
			if deleted.Deletes(key) {
				return true
			}
		}
		return fn(key, value, version)
	})
}

// eachMerged calls fn for the keys in a range until it returns false. scan reads the engine in the
// given order, and pending are the writes in the range that the engine does not have yet.
func eachMerged(
	keys layout, scan func(lo, hi []byte, fn func(key, value []byte) bool) error,
	r kvop.Range, order keyOrder, pending []write, fn func(key, value []byte, version uint64) bool,
) error {
	slices.SortFunc(pending, func(a, b write) int { return order.compare(a.key, b.key) })
	m := &merger{order: order, pending: pending, fn: fn, wanted: true}
	lo, hi := keys.dataRange(r)
	err := scan(lo, hi, m.stored)
	if err = cmp.Or(err, m.damaged); err != nil {
		return fmt.Errorf("machine: partition %d: read %v: %w", keys.group, r, err)
	}
	for m.wanted && len(m.pending) > 0 {
		m.nextPending()
	}
	return nil
}

// merger is the state of eachMerged.
type merger struct {
	order   keyOrder
	pending []write
	fn      func(key, value []byte, version uint64) bool
	// wanted is set until fn returns false.
	wanted  bool
	damaged error
}

// nextPending passes on the first pending write, unless it is a delete.
func (m *merger) nextPending() {
	if w := &m.pending[0]; w.version != 0 {
		m.wanted = m.fn(w.key, w.value, w.version)
	}
	m.pending = m.pending[1:]
}

// stored passes on a pair of the engine, after the pending writes that precede it.
func (m *merger) stored(engineKey, record []byte) bool {
	key := engineKey[kindLen:]
	for m.wanted && len(m.pending) > 0 && m.order.compare(m.pending[0].key, key) < 0 {
		m.nextPending()
	}
	if !m.wanted || len(m.pending) > 0 && bytes.Equal(m.pending[0].key, key) {
		return m.wanted // the pending write replaces the stored key
	}
	version, value, err := decodeValue(record)
	if err != nil {
		m.damaged = damagef("key %q is damaged: %w", key, err)
		return false
	}
	m.wanted = m.fn(key, value, version)
	return m.wanted
}

// dataRange returns the range [lo, hi) of the engine keys of the user's keys in r.
func (l layout) dataRange(r kvop.Range) (lo, hi []byte) {
	buf := l.data(make([]byte, 0, 2*kindLen+len(r.From)+len(r.To)), r.From)
	n := len(buf)
	if len(r.To) == 0 {
		buf = l.key(buf, kindData+1)
	} else {
		buf = l.data(buf, r.To)
	}
	return buf[:n:n], buf[n:]
}
