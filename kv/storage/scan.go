package storage

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// gapSteps is the work between two live keys from which the range between them becomes a gap.
	// A seek counts as seekSteps, so that gaps without a live key between them are merged.
	gapSteps, seekSteps = 64, 16
	// maxFoundGaps bounds what one scan adds. Later scans add the rest.
	maxFoundGaps = 64
)

// scanner is one scan. It reads the parts of its range that lie between the known gaps, and finds
// further gaps.
type scanner struct {
	it    *pebble.Iterator
	known gapSet
	back  bool
	fn    func(key, value []byte) bool

	found []foundGap
	// edge is where the range begins, or with back ends, in which the scan has met no live key yet.
	edge []byte
	// points is the iterator's count of internal entries at the edge, and seeks counts the seeks
	// since. steps is the work up to the edge.
	points, seeks, steps uint64
	err                  error
}

// foundGap is a gap with the work that it took to get across it.
type foundGap struct {
	gap
	steps uint64
}

// scanNewest scans the newest state of the database.
func (p *Pebble) scanNewest(lo, hi []byte, back bool, fn func(key, value []byte) bool) (err error) {
	if bytes.Compare(lo, hi) >= 0 {
		return nil
	}
	s := scanner{back: back, fn: fn}
	s.known = p.gaps.at(func() { s.it, err = p.db.NewIter(iterBounds(lo, hi)) })
	if err == nil {
		err = errors.Join(s.scan(lo, hi), s.it.Close())
	}
	if err == nil {
		err = p.gaps.learn(p.db, &s)
	}
	return scanError(lo, hi, err)
}

func iterBounds(lo, hi []byte) *pebble.IterOptions {
	if len(lo) == 0 {
		lo = nil // Pebble's own keys have at least one byte
	}
	return &pebble.IterOptions{LowerBound: lo, UpperBound: hi}
}

func scanError(lo, hi []byte, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("storage: scan [%x, %x): %w", lo, hi, readError(err))
}

// scan calls fn for the pairs in [lo, hi) until it returns false.
func (s *scanner) scan(lo, hi []byte) error {
	s.points = s.it.Stats().InternalStats.PointCount
	switch gaps := s.known.overlapping(lo, hi); {
	case s.back && s.backward(lo, hi, gaps):
		s.reach(lo)
	case !s.back && s.forward(lo, hi, gaps):
		s.reach(hi)
	}
	return s.err
}

// forward and backward report whether they have read the whole range.
func (s *scanner) forward(lo, hi []byte, gaps []*gap) bool {
	s.edge = bytes.Clone(lo)
	for _, g := range gaps {
		if !s.read(lo, g.lo, false) {
			return false
		}
		lo = g.hi
	}
	return s.read(lo, hi, false)
}

func (s *scanner) backward(lo, hi []byte, gaps []*gap) bool {
	s.edge = bytes.Clone(hi)
	for i := len(gaps) - 1; i >= 0; i-- {
		if !s.read(gaps[i].hi, hi, true) {
			return false
		}
		// Going backward, an iterator meets the oldest version of a key first. So the key before a
		// gap, whose old versions may be the reason for the gap, is read forward.
		hi = gaps[i].lo
		if key, found := bytes.CutSuffix(hi, []byte{0}); found && bytes.Compare(lo, key) <= 0 {
			if !s.read(key, hi, false) {
				return false
			}
			hi = key
		}
	}
	return s.read(lo, hi, true)
}

// read passes the pairs in [lo, hi) to fn, and reports whether the scan continues.
func (s *scanner) read(lo, hi []byte, back bool) bool {
	if bytes.Compare(lo, hi) >= 0 {
		return true
	}
	it := s.it
	it.SetBounds(iterBounds(lo, hi).LowerBound, hi)
	s.seeks++
	first, next := it.First, it.Next
	if back {
		first, next = it.Last, it.Prev
	}
	for ok := first(); ok; ok = next() {
		key := it.Key()
		value, err := it.ValueAndErr()
		s.passKey(key)
		if err != nil || !s.fn(key, value) {
			s.err = err
			return false
		}
		if !back && len(hi) == len(key)+1 && hi[len(key)] == 0 && bytes.HasPrefix(hi, key) {
			return true // Next would only step over the key's old versions
		}
	}
	s.err = it.Error()
	return s.err == nil
}

// passKey moves the edge past a live key.
func (s *scanner) passKey(key []byte) {
	if !s.back {
		s.reach(key)
		s.edge = append(append(s.edge[:0], key...), 0)
		return
	}
	s.reach(key, 0)
	s.edge = append(s.edge[:0], key...)
}

// reach notes that there is no live key between the edge and a bound, which consists of key and
// suffix.
func (s *scanner) reach(key []byte, suffix ...byte) {
	points := s.it.Stats().InternalStats.PointCount
	steps := points - s.points + s.seeks*seekSteps
	s.points, s.seeks, s.steps = points, 0, s.steps+steps
	if steps < gapSteps || len(s.found) == maxFoundGaps {
		return
	}
	g := gap{lo: bytes.Clone(s.edge), hi: append(bytes.Clone(key), suffix...)}
	if s.back {
		g.lo, g.hi = g.hi, g.lo
	}
	if bytes.Compare(g.lo, g.hi) < 0 {
		s.found = append(s.found, foundGap{g, steps})
	}
}
