package objects

import (
	"fmt"
	"math"
	"slices"
	"sort"
)

// lockTimeline indexes the certain sections of a lock, to find the nearest sections that must
// precede or follow a given time.
type lockTimeline struct {
	sections []lockSection
	// before is keyed by latestStart and maximizes earliestEnd. after is its mirror image, in which
	// all times are complemented. It is built only when needed.
	before, after *lockIndex
}

// lockIndex finds, among the sections whose key is below a bound, the one with the greatest value.
type lockIndex struct {
	keys []timedIndex
	// best[i] holds the two best sections among keys[:i+1], or -1, so that a query can skip one.
	best [][2]int32
}

func newLockIndex(sections []lockSection, key, value func(*lockSection) int64) *lockIndex {
	x := &lockIndex{keys: make([]timedIndex, len(sections)), best: make([][2]int32, len(sections))}
	for i := range sections {
		x.keys[i] = timedIndex{key(&sections[i]), i}
	}
	sortByTime(x.keys)
	best := [2]int32{-1, -1}
	for i, k := range x.keys {
		switch v := value(&sections[k.index]); {
		case best[0] < 0 || v > value(&sections[best[0]]):
			best = [2]int32{int32(k.index), best[0]}
		case best[1] < 0 || v > value(&sections[best[1]]):
			best[1] = int32(k.index)
		}
		x.best[i] = best
	}
	return x
}

func newLockTimeline(sections []lockSection) *lockTimeline {
	return &lockTimeline{sections: sections, before: newLockIndex(sections, (*lockSection).latestStart, (*lockSection).earliestEnd)}
}

// find queries an index, ignoring the one section for which skip is true.
func (t *lockTimeline) find(x *lockIndex, bound int64, skip func(*lockSection) bool) *lockSection {
	if n := sort.Search(len(x.keys), func(i int) bool { return x.keys[i].time >= bound }); n > 0 {
		for _, i := range x.best[n-1] {
			if i >= 0 && !skip(&t.sections[i]) {
				return &t.sections[i]
			}
		}
	}
	return nil
}

// startedBefore returns the section with the greatest earliestEnd among those that certainly start
// before the given time, or nil. It ignores the section except, which may be nil.
func (t *lockTimeline) startedBefore(time int64, except *lockSection) *lockSection {
	return t.find(t.before, time, func(s *lockSection) bool { return s == except })
}

// endedAfter returns the section with the least latestStart among those that certainly end after
// the given time, or nil. It ignores the section except, which may be nil.
func (t *lockTimeline) endedAfter(time int64, except *lockSection) *lockSection {
	if t.after == nil {
		t.after = newLockIndex(t.sections, func(s *lockSection) int64 { return ^s.earliestEnd() }, func(s *lockSection) int64 { return ^s.latestStart() })
	}
	return t.find(t.after, ^time, func(s *lockSection) bool { return s == except })
}

// interrupts reports whether another section certainly holds the lock at some instant between an
// answered acquire and a release.
func (t *lockTimeline) interrupts(acquire, release *Operation) bool {
	other := t.find(t.before, release.Call, func(s *lockSection) bool { return s.acquire == acquire })
	return other != nil && other.earliestEnd() > acquire.Return
}

// checkOverlap finds two sections of which each must precede the other.
func (t *lockTimeline) checkOverlap() decision {
	for _, k := range t.before.keys {
		second := &t.sections[k.index]
		first := t.startedBefore(second.earliestEnd(), second)
		if first == nil || first.earliestEnd() <= second.latestStart() {
			continue
		}
		if first.acquire.Call > second.acquire.Call {
			first, second = second, first
		}
		why := fmt.Sprintf("%s and %s held the lock at the same time", quote(first.acquire.Value), quote(second.acquire.Value))
		if first.owner == second.owner {
			why = fmt.Sprintf("%s acquired the lock again while it still held it", quote(first.acquire.Value))
		}
		return lockViolation(why, first.acquire, first.release, second.acquire, second.release)
	}
	return decision{}
}

// checkFailures finds a failed attempt during which nobody can have held the lock.
func (h *lockHistory) checkFailures(t *lockTimeline) decision {
	// Each section may extend as far as its operations and the neighboring sections allow.
	starts, ends := make([]timedIndex, len(t.sections)), make([]int64, len(t.sections))
	var uses []lockUse
	for i := range t.sections {
		s := &t.sections[i]
		starts[i], ends[i] = timedIndex{s.acquireFrom, i}, s.releaseBy
		if previous := t.startedBefore(s.earliestEnd(), s); previous != nil {
			starts[i].time = max(s.acquireFrom, previous.earliestEnd())
		}
		if next := t.endedAfter(s.latestStart(), s); next != nil {
			ends[i] = min(s.releaseBy, next.latestStart())
		}
		if !s.loose && !s.acquire.answered() {
			uses = append(uses, lockUse{owner: s.owner, time: s.releaseBy})
		}
		if !s.loose && s.releaseBy == Never && ends[i] != Never {
			uses = append(uses, lockUse{owner: s.owner, release: true, time: ends[i]})
		}
	}
	sortByTime(starts)
	spares := h.spend(uses, nil)
	reach, covered := int64(math.MinInt64), int64(math.MinInt64)
	for _, o := range slices.SortedStableFunc(slices.Values(h.failures), compareReturns) {
		for ; len(starts) > 0 && starts[0].time <= o.Return; starts = starts[1:] {
			reach = max(reach, ends[starts[0].index])
		}
		if o.Call <= max(reach, covered) {
			continue
		}
		// Only a section that begins with an unknown acquire can explain the failure. It may last
		// until the next certain section.
		next := t.endedAfter(o.Return, nil)
		covered = Never
		if next != nil {
			covered = next.latestStart()
		}
		if acquire, _ := spares.take(o.Return, covered); acquire == nil {
			return h.explainFailure(o, t.startedBefore(o.Call, nil), next)
		}
	}
	return decision{}
}

func (h *lockHistory) explainFailure(o *Operation, previous, next *lockSection) decision {
	why := fmt.Sprintf("%s failed to acquire the lock, but nobody held it", quote(o.Value))
	if slices.ContainsFunc(h.owners, func(w lockOwner) bool { return lockCalledBy(w.unknownAcquires, o.Return) }) {
		why += " (no acquire with an unknown outcome can account for that and for the other answers)"
	}
	core := []*Operation{o}
	if previous != nil {
		core = append(core, previous.acquire, previous.release)
	}
	if next != nil {
		core = append(core, next.acquire)
	}
	return lockViolation(why, core...)
}
