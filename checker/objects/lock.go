package objects

import (
	"fmt"
	"slices"
)

// checkLock decides a lock. It pairs each owner's acquires and releases into critical sections.
// The history is linearizable if the sections can be placed without overlap, so that each failed
// attempt meets one of them.
//
// An unknown operation may take effect long after its call, so the pairing is not always certain.
// Violations are therefore derived only from what holds for every pairing, and a pass only from an
// order that has been replayed. Both take O(n log n) time. If neither succeeds, the search decides.
func checkLock(c *checking, ops []*Operation) decision {
	h := newLockHistory(ops)
	var timeline *lockTimeline
	var p *lockPairing
	// The second round splits the sections that the first round shows to be interrupted.
	for round := 0; round == 0 || round == 1 && p.splittable; round++ {
		if p = h.pair(timeline); p.stray.core != nil {
			return p.stray
		}
		timeline = newLockTimeline(p.certain)
		if d := timeline.checkOverlap(); d.core != nil {
			return d
		}
	}
	if h.replay(h.witness(p.likely)) {
		return decision{}
	}
	if d := h.checkFailures(timeline); d.core != nil {
		return d
	}
	return c.search(ops)
}

// lockHistory is the operations on one lock, grouped by their role. All lists are sorted by Call.
type lockHistory struct {
	owners []lockOwner
	// failures are the attempts that found the lock held.
	failures []*Operation
	answered int
}

// lockOwner is the operations of one owner, except for its failed attempts.
type lockOwner struct {
	acquires, releases               []*Operation
	unknownAcquires, unknownReleases []*Operation
	// latest is the last answered operation, and concurrent is set if any two of them overlap.
	latest     *Operation
	concurrent bool
}

func newLockHistory(ops []*Operation) *lockHistory {
	h := &lockHistory{}
	index := map[string]int{}
	for i, o := range ops {
		if o.answered() {
			h.answered++
			if o.Action == Acquire && !o.Yes {
				h.failures = append(h.failures, o)
				continue
			}
		}
		k, exists := index[o.Value]
		if !exists {
			k, index[o.Value] = len(h.owners), len(h.owners)
			h.owners = append(h.owners, lockOwner{})
		}
		w := &h.owners[k]
		acquires, releases := &w.unknownAcquires, &w.unknownReleases
		if o.answered() {
			acquires, releases = &w.acquires, &w.releases
			w.concurrent = w.concurrent || w.latest != nil && !w.latest.before(o)
			w.latest = o
		}
		if o.Action == Acquire {
			*acquires = appendOperation(*acquires, ops, i)
		} else {
			*releases = appendOperation(*releases, ops, i)
		}
	}
	return h
}

// lockSection is a critical section: one owner holds the lock from an instant between acquireFrom
// and acquireBy until an instant between releaseFrom and releaseBy.
type lockSection struct {
	// release is nil if the owner never releases the lock.
	acquire, release                               *Operation
	acquireFrom, acquireBy, releaseFrom, releaseBy int64
	owner                                          int32
	// loose is set if the times are only bounds, and the section might not use up the unknown
	// operations that it names.
	loose bool
}

func newLockSection(owner int, acquire, release *Operation) lockSection {
	s := lockSection{
		owner: int32(owner), acquire: acquire, release: release,
		acquireFrom: acquire.Call, acquireBy: acquire.Return, releaseFrom: Never, releaseBy: Never,
	}
	if release != nil {
		s.releaseFrom, s.releaseBy = release.Call, release.Return
	}
	return s
}

// A section must precede another one if its latestStart is less than the other's earliestEnd.
func (s *lockSection) latestStart() int64 { return min(s.acquireBy, s.releaseBy) }
func (s *lockSection) earliestEnd() int64 { return max(s.acquireFrom, s.releaseFrom) }

// lockPairing is the critical sections that the answered operations imply.
type lockPairing struct {
	// certain sections exist in every valid order. likely sections exist in one plausible order.
	certain, likely []lockSection
	// splittable is set if the owner of some section has an unknown release and an unknown acquire
	// to spare, so that it might have let go of the lock in the middle of the section.
	splittable bool
	// stray is the violation if an owner released the lock without holding it.
	stray decision
}

// pair finds the sections of all owners. known holds the certain sections of an earlier round, or
// is nil.
func (h *lockHistory) pair(known *lockTimeline) *lockPairing {
	room := (h.answered-len(h.failures))*9/16 + 1
	p := &lockPairing{certain: make([]lockSection, 0, room), likely: make([]lockSection, 0, room)}
	for owner := range h.owners {
		w := h.owners[owner]
		// A single acquire and a single release belong together even if they overlap.
		w.concurrent = w.concurrent && (len(w.acquires) != 1 || len(w.releases) != 1 || len(w.unknownAcquires) > 0)
		if w.concurrent {
			p.addBounds(owner, &w)
			w.acquires = slices.SortedStableFunc(slices.Values(w.acquires), compareReturns)
		}
		p.addOwner(owner, w, known)
	}
	return p
}

// addOwner walks through the answered operations of an owner, which must alternate. It fills each
// gap with the earliest unknown operation that is left, which gives the section the most freedom.
func (p *lockPairing) addOwner(owner int, w lockOwner, known *lockTimeline) {
	add := func(acquire, release *Operation) {
		s := newLockSection(owner, acquire, release)
		p.likely = append(p.likely, s)
		if !w.concurrent {
			p.certain = append(p.certain, s)
		}
	}
	var previous *Operation
	for len(w.acquires) > 0 || len(w.releases) > 0 {
		if len(w.acquires) == 0 || len(w.releases) > 0 && w.releases[0].before(w.acquires[0]) {
			release := lockShift(&w.releases)
			if lockCalledBy(w.unknownAcquires, release.Return) {
				add(lockShift(&w.unknownAcquires), release)
			} else if !w.concurrent && p.stray.core == nil {
				p.stray = lockViolation(fmt.Sprintf("%s released the lock without holding it", quote(release.Value)), previous, release)
			}
			previous = release
			continue
		}
		acquire := lockShift(&w.acquires)
		if len(w.releases) == 0 || len(w.acquires) > 0 && w.acquires[0].before(w.releases[0]) {
			add(acquire, lockShift(&w.unknownReleases))
			continue
		}
		release := lockShift(&w.releases)
		previous = release
		switch {
		case w.concurrent || !lockCalledBy(w.unknownReleases, release.Return) || !lockCalledBy(w.unknownAcquires, release.Return):
			add(acquire, release)
		case known != nil && known.interrupts(acquire, release):
			add(acquire, lockShift(&w.unknownReleases))
			add(lockShift(&w.unknownAcquires), release)
		default:
			// Two halves describe the section whether it is split or not: if it is not, they meet
			// at the instant of the release.
			first, second := newLockSection(owner, acquire, w.unknownReleases[0]), newLockSection(owner, w.unknownAcquires[0], release)
			first.releaseFrom, second.acquireFrom = min(first.releaseFrom, release.Call), min(second.acquireFrom, release.Call)
			first.loose, second.loose, p.splittable = true, true, true
			p.certain = append(p.certain, first, second)
			p.likely = append(p.likely, newLockSection(owner, acquire, release))
		}
	}
}

// addBounds adds what is certain about an owner whose operations overlap: each acquire holds the
// lock at least until the first call of a release that can follow it.
func (p *lockPairing) addBounds(owner int, w *lockOwner) {
	releases := w.allReleases()
	for _, acquire := range w.acquires {
		for len(releases) > 0 && releases[0].before(acquire) {
			releases = releases[1:]
		}
		var release *Operation
		if len(releases) > 0 {
			release = releases[0]
		}
		s := newLockSection(owner, acquire, release)
		s.releaseBy, s.loose = Never, true
		p.certain = append(p.certain, s)
	}
}

func (w *lockOwner) allReleases() []*Operation {
	all := slices.Concat(w.releases, w.unknownReleases)
	slices.SortStableFunc(all, compareCalls)
	return all
}

// lockShift removes and returns the first operation of a list, or returns nil if there is none.
func lockShift(list *[]*Operation) (first *Operation) {
	if len(*list) > 0 {
		first, *list = (*list)[0], (*list)[1:]
	}
	return first
}

// lockCalledBy reports whether the first operation of a list was called by the given time.
func lockCalledBy(list []*Operation, time int64) bool { return len(list) > 0 && list[0].Call <= time }

// lockViolation is like violation, but ignores nil operations.
func lockViolation(why string, core ...*Operation) decision {
	return violation(why, slices.DeleteFunc(core, func(o *Operation) bool { return o == nil })...)
}
