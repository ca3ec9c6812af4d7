package objects

import (
	"cmp"
	"slices"
)

// lockUse is a section's need for an unknown acquire or release of its owner, by the given time.
type lockUse struct {
	owner   int32
	release bool
	time    int64
	// slot is the place of the operation in a witness.
	slot int
}

// lockSpares are the unknown operations that no section needs. An acquire and a release of the same
// owner can form another section, and so can an acquire alone at the end of the history.
type lockSpares struct {
	// waiting holds the pairs by earliestEnd, until take moves them to ready. A pair
	// may lack the release.
	waiting, ready []lockSection
}

// spend gives each use the latest unknown operation that is early enough, which leaves the earliest
// possible spares. For a witness, it stores the chosen operations in order. If order is nil, the
// spares are an upper bound, and include all releases of owners whose pairing is not certain.
func (h *lockHistory) spend(uses []lockUse, order []*Operation) *lockSpares {
	slices.SortStableFunc(uses, func(a, b lockUse) int { return cmp.Or(cmp.Compare(a.owner, b.owner), cmp.Compare(a.time, b.time)) })
	remaining := func(unknown []*Operation, own []lockUse, release bool) (left []*Operation) {
		for _, u := range own {
			if u.release != release {
				continue
			}
			for lockCalledBy(unknown, u.time) {
				left = append(left, lockShift(&unknown))
			}
			var chosen *Operation
			if n := len(left); n > 0 {
				chosen, left = left[n-1], left[:n-1]
			}
			if order != nil {
				order[u.slot] = chosen
			}
		}
		return append(left, unknown...)
	}
	spares := &lockSpares{}
	for owner := range h.owners {
		w, n := &h.owners[owner], 0
		for n < len(uses) && int(uses[n].owner) == owner {
			n++
		}
		releases := w.unknownReleases
		if order == nil && w.concurrent {
			releases = w.allReleases()
		}
		releases = remaining(releases, uses[:n], true)
		for _, acquire := range remaining(w.unknownAcquires, uses[:n], false) {
			spares.waiting = append(spares.waiting, newLockSection(owner, acquire, lockShift(&releases)))
		}
		uses = uses[n:]
	}
	slices.SortStableFunc(spares.waiting, func(a, b lockSection) int { return cmp.Compare(a.earliestEnd(), b.earliestEnd()) })
	return spares
}

// take removes and returns a pair that can acquire and release the lock by the given times, or
// returns nil. Successive calls must ask for successive intervals. Every pair that suits one call
// then suits all later calls, so the choice does not matter.
func (s *lockSpares) take(acquireBy, releaseBy int64) (acquire, release *Operation) {
	for ; len(s.waiting) > 0 && s.waiting[0].earliestEnd() <= releaseBy; s.waiting = s.waiting[1:] {
		s.ready = append(s.ready, s.waiting[0])
	}
	for i, pair := range s.ready {
		if pair.acquireFrom <= acquireBy {
			s.ready[i] = s.ready[0]
			s.ready = s.ready[1:]
			return pair.acquire, pair.release
		}
	}
	return nil, nil
}
