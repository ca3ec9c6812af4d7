package storage

import (
	"bytes"
	"errors"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// Pebble keeps tombstones and overwritten versions until a compaction drops them, and an iterator
// steps over them one by one. A range deletion does not help within the memtable or the table that
// has it, and compacting the range would rewrite unrelated data and finish too late. So the engine
// remembers where scans have found only such entries, as before the head of a queue, and later
// scans seek past those places (STO-5).

const (
	// maxGapBytes bounds the memory of a gapSet. gapOverhead is added for each gap, which also keeps
	// the set small enough to be copied for each change.
	maxGapBytes, gapOverhead = 4 << 20, 512
	// maxSplits bounds gap.splits.
	maxSplits = 256
	// maxProbeKeys is the number of keys in a probed range at which the probe is given up.
	maxProbeKeys = 1024
)

// gap is a range [lo, hi) without live keys.
type gap struct {
	lo, hi []byte
	// splits is how many more puts may split the gap or its pieces, which share the counter. After
	// that a put removes the piece that it hits, so that a range that fills up again does not keep
	// a gap between any two keys. gapIndex.mu guards it.
	splits *int
}

func (g *gap) size() int { return len(g.lo) + len(g.hi) + gapOverhead }

func (g *gap) contains(key []byte) bool {
	return bytes.Compare(g.lo, key) <= 0 && bytes.Compare(key, g.hi) < 0
}

// gapSet has disjoint gaps in ascending order. Scans share it without a lock, so it is cloned
// before it is changed.
type gapSet struct {
	list  []*gap
	bytes int
}

func (s gapSet) clone() gapSet { return gapSet{slices.Clone(s.list), s.bytes} }

// after returns the position of the first gap that ends after key.
func (s gapSet) after(key []byte) int {
	return sort.Search(len(s.list), func(i int) bool { return bytes.Compare(key, s.list[i].hi) < 0 })
}

// overlapping returns the gaps that overlap [lo, hi).
func (s gapSet) overlapping(lo, hi []byte) []*gap {
	rest := s.list[s.after(lo):]
	return rest[:sort.Search(len(rest), func(i int) bool { return bytes.Compare(rest[i].lo, hi) >= 0 })]
}

// replace replaces the gaps from position i up to j.
func (s *gapSet) replace(i, j int, gaps ...*gap) {
	for _, g := range s.list[i:j] {
		s.bytes -= g.size()
	}
	for _, g := range gaps {
		s.bytes += g.size()
	}
	s.list = slices.Replace(s.list, i, j, gaps...)
}

// add merges a gap with those that it overlaps. A set that is full starts over.
func (s *gapSet) add(g gap) {
	i, old := s.after(g.lo), s.overlapping(g.lo, g.hi)
	if len(old) > 0 {
		g.lo = slices.MinFunc([][]byte{g.lo, old[0].lo}, bytes.Compare)
		g.hi = slices.MaxFunc([][]byte{g.hi, old[len(old)-1].hi}, bytes.Compare)
	}
	s.replace(i, i+len(old), &g)
	if s.bytes > maxGapBytes {
		*s = gapSet{[]*gap{&g}, g.size()}
	}
}

// find returns the position of the gap that contains key, if there is one.
func (s gapSet) find(key []byte) (i int, found bool) {
	i = s.after(key)
	return i, i < len(s.list) && bytes.Compare(s.list[i].lo, key) <= 0
}

// split takes a key out of the gap at position i.
func (s *gapSet) split(i int, key []byte) {
	g := s.list[i]
	if *g.splits == 0 || s.bytes > maxGapBytes {
		s.replace(i, i+1)
		return
	}
	*g.splits--
	next := slices.Concat(key, []byte{0})
	pieces := []*gap{{g.lo, next[:len(key):len(key)], g.splits}, {next, g.hi, g.splits}}
	s.replace(i, i+1, slices.DeleteFunc(pieces, func(p *gap) bool { return bytes.Equal(p.lo, p.hi) })...)
}

// gapIndex keeps the gaps of the newest state of a database.
type gapIndex struct {
	// applying is read-locked while a batch is applied, so that a probe can start between batches.
	applying sync.RWMutex
	// probing is locked for the duration of a probe.
	probing sync.Mutex

	mu   sync.Mutex
	gaps gapSet
	// probed is the range that is being probed, or nil. written has the keys put there since.
	probed  *gap
	written [][]byte

	// steps is the work of all scans, as counted by scanner.steps.
	steps atomic.Uint64
}

// apply applies a batch, after it has taken the batch's keys out of the gaps.
func (x *gapIndex) apply(db *pebble.DB, b *pebble.Batch) error {
	x.applying.RLock()
	defer x.applying.RUnlock()
	x.notePuts(b)
	return db.Apply(b, pebble.NoSync)
}

func (x *gapIndex) notePuts(b *pebble.Batch) {
	x.mu.Lock()
	defer x.mu.Unlock()
	cloned := false
	for r := b.Reader(); len(x.gaps.list) > 0 || x.probed != nil; {
		kind, key, _, ok, _ := r.Next() // Pebble rejects a malformed batch
		if !ok {
			return
		}
		if kind != pebble.InternalKeyKindSet {
			continue
		}
		if x.probed != nil && len(x.written) < maxProbeKeys && x.probed.contains(key) {
			x.written = append(x.written, bytes.Clone(key))
		}
		if i, found := x.gaps.find(key); found {
			if !cloned {
				x.gaps, cloned = x.gaps.clone(), true
			}
			x.gaps.split(i, key)
		}
	}
}

// at calls open, which opens a snapshot or an iterator, and returns gaps that are true of it.
func (x *gapIndex) at(open func()) gapSet {
	x.mu.Lock()
	defer x.mu.Unlock()
	open()
	return x.gaps
}

// learn adds what a scan has found. Keys may have been put there since the state that the scan
// read, so each range is probed in the newest state. Nothing is added while another probe runs.
func (x *gapIndex) learn(db *pebble.DB, s *scanner) error {
	x.steps.Add(s.steps)
	if len(s.found) == 0 || !x.probing.TryLock() {
		return nil
	}
	defer x.probing.Unlock()
	for _, f := range s.found {
		if err := x.probe(db, f); err != nil {
			return err
		}
	}
	return nil
}

// probe adds a gap, less the keys that it has now or gets meanwhile. Writers do not wait for it.
func (x *gapIndex) probe(db *pebble.DB, f foundGap) (err error) {
	var it *pebble.Iterator
	x.applying.Lock()
	known := x.at(func() {
		x.probed = &f.gap
		it, err = db.NewIter(iterBounds(f.lo, f.hi))
	})
	x.applying.Unlock()
	var live [][]byte
	if err == nil {
		s := scanner{it: it, known: known, fn: func(key, _ []byte) bool {
			live = append(live, bytes.Clone(key))
			return len(live) < maxProbeKeys
		}}
		err = errors.Join(s.scan(f.lo, f.hi), it.Close())
		x.steps.Add(s.steps)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	live = append(live, x.written...)
	if err == nil && len(live) < maxProbeKeys {
		x.add(f, live)
	}
	x.probed, x.written = nil, nil
	return err
}

// add adds a probed gap without some keys. The more steps it saves, the more often it may be split.
// The caller holds mu.
func (x *gapIndex) add(f foundGap, keys [][]byte) {
	old, inherited := x.gaps.overlapping(f.lo, f.hi), 0
	for _, g := range old {
		inherited = max(inherited, *g.splits)
	}
	f.splits = new(min(int(f.steps/gapSteps)+inherited+len(old), maxSplits) + len(keys))
	x.gaps = x.gaps.clone()
	x.gaps.add(f.gap)
	for _, key := range keys {
		if i, found := x.gaps.find(key); found {
			x.gaps.split(i, key)
		}
	}
}
