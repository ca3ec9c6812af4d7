package storage

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// keepIteratorFor is how long a snapshot keeps an iterator between scans. Unlike the snapshot, an
// iterator pins memtables and files, so the end of a compaction closes it at once.
const keepIteratorFor = time.Second

// spareIterators knows the snapshots that may have a spare iterator. Pebble panics if it is closed
// with an open iterator, and a node that is killed does not close its snapshots.
type spareIterators struct {
	mu     sync.Mutex
	owners map[*pebbleSnapshot]struct{}
}

func (r *spareIterators) add(s *pebbleSnapshot) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.owners == nil {
		r.owners = make(map[*pebbleSnapshot]struct{})
	}
	r.owners[s] = struct{}{}
}

func (r *spareIterators) remove(s *pebbleSnapshot) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.owners, s)
}

func (r *spareIterators) closeAll() {
	r.mu.Lock()
	owners := slices.Collect(maps.Keys(r.owners))
	r.mu.Unlock()
	for _, s := range owners {
		s.closeSpare()
	}
}

// pebbleSnapshot implements env.Snapshot. It reuses an iterator, because creating one costs more
// than a short scan, and a list scans one snapshot for each partition.
type pebbleSnapshot struct {
	s      *pebble.Snapshot
	engine *Pebble

	mu sync.Mutex
	// gaps are those of the engine when the snapshot was taken, and those found in it since.
	gaps gapSet
	// spare is an iterator that no scan is using, or nil. expiry closes it, and is nil unless it is
	// armed.
	spare  *pebble.Iterator
	expiry *time.Timer
}

// Get implements env.Reader.
func (s *pebbleSnapshot) Get(key []byte) ([]byte, bool, error) {
	if s.s == nil {
		return nil, false, errSnapshotClosed
	}
	return pebbleGet(s.s, key)
}

// Scan implements env.Reader.
func (s *pebbleSnapshot) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	return s.scan(lo, hi, false, fn)
}

// ScanBack implements env.Snapshot.
func (s *pebbleSnapshot) ScanBack(lo, hi []byte, fn func(key, value []byte) bool) error {
	return s.scan(lo, hi, true, fn)
}

func (s *pebbleSnapshot) scan(lo, hi []byte, back bool, fn func(key, value []byte) bool) (err error) {
	if s.s == nil {
		return errSnapshotClosed
	}
	if bytes.Compare(lo, hi) >= 0 {
		return nil
	}
	it, expiry := s.takeSpare()
	if it == nil {
		if it, err = s.s.NewIter(iterBounds(lo, hi)); err != nil {
			return scanError(lo, hi, err)
		}
	}
	scan := scanner{it: it, known: s.addGaps(nil), back: back, fn: fn}
	if err = scan.scan(lo, hi); err != nil || !s.keep(it, expiry) {
		err = errors.Join(err, it.Close())
	}
	if err == nil {
		s.addGaps(scan.found)
		err = s.engine.gaps.learn(s.engine.db, &scan)
	}
	return scanError(lo, hi, err)
}

// addGaps adds gaps to those of the snapshot, and returns all of them.
func (s *pebbleSnapshot) addGaps(found []foundGap) gapSet {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(found) > 0 {
		s.gaps = s.gaps.clone()
	}
	for _, f := range found {
		s.gaps.add(f.gap)
	}
	return s.gaps
}

// takeSpare returns the spare iterator, which may be nil, and the timer that is to end its life.
func (s *pebbleSnapshot) takeSpare() (*pebble.Iterator, *time.Timer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	it := s.spare
	s.spare = nil
	return it, s.expiry
}

// keep makes an iterator the spare one. It returns false if there is one already, or if the timer
// from takeSpare has fired in the meantime.
func (s *pebbleSnapshot) keep(it *pebble.Iterator, expiry *time.Timer) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.spare != nil || s.expiry != expiry {
		return false
	}
	s.spare = it
	if s.expiry == nil {
		s.expiry = time.AfterFunc(keepIteratorFor, s.closeSpare)
		s.engine.spares.add(s)
	}
	return true
}

func (s *pebbleSnapshot) closeSpare() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.expiry != nil {
		s.expiry.Stop()
		defer s.engine.spares.remove(s)
	}
	if s.spare != nil {
		_ = s.spare.Close() // an iterator is kept only if it has no error
	}
	s.spare, s.expiry = nil, nil
}

// Close implements env.Snapshot.
func (s *pebbleSnapshot) Close() error {
	if s.s == nil {
		return errSnapshotClosed
	}
	s.closeSpare()
	s.engine.chores.closeLater(s.s)
	s.s = nil
	return nil
}
