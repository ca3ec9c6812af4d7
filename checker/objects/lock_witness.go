package objects

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

// lockPlacement is a section with the interval for which a witness makes it hold the lock at least.
type lockPlacement struct {
	*lockSection
	from, to int64
}

// placeLockSections orders the sections. A section whose acquire returns before its release is
// called has a fixed place. Any other section needs only an instant, and gets the one at which it
// holds the lock if unknown operations take effect promptly, unless a fixed section is in the way.
func placeLockSections(sections []lockSection) []lockPlacement {
	compare := func(a, b lockPlacement) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) }
	all := make([]lockPlacement, 0, len(sections))
	for i := range sections {
		if s := &sections[i]; s.latestStart() < s.earliestEnd() {
			all = append(all, lockPlacement{s, s.latestStart(), s.earliestEnd()})
		}
	}
	slices.SortFunc(all, compare)
	fixed := all
	for i := range sections {
		s := &sections[i]
		if s.latestStart() < s.earliestEnd() {
			continue
		}
		at := s.earliestEnd()
		if s.acquire.answered() {
			at = s.latestStart()
		}
		if n := sort.Search(len(fixed), func(i int) bool { return fixed[i].from >= at }); n > 0 && at < fixed[n-1].to {
			at = fixed[n-1].to
			if at > s.latestStart() {
				at = fixed[n-1].from
			}
		}
		all = append(all, lockPlacement{s, at, at})
	}
	slices.SortFunc(all, compare)
	return all
}

// witness proposes an order. Each section holds the lock for as long as it can, and takes in the
// failed attempts that have been called by then. An attempt that falls between two sections gets a
// section of its own, made of unknown operations. The order has nil where those run out.
func (h *lockHistory) witness(sections []lockSection) []*Operation {
	// deadlines[i] is the first return among failures[i:].
	failures, deadlines := h.failures, make([]int64, len(h.failures)+1)
	deadlines[len(failures)] = Never
	for i, o := range slices.Backward(failures) {
		deadlines[i] = min(deadlines[i+1], o.Return)
	}
	order := make([]*Operation, 0, h.answered*17/16)
	hold := func(acquire, release *Operation, until int64) (acquireSlot, releaseSlot int) {
		acquireSlot, order = len(order), append(order, acquire)
		for lockCalledBy(failures, until) {
			order, deadlines = append(order, lockShift(&failures)), deadlines[1:]
		}
		releaseSlot = len(order)
		if until != Never {
			order = append(order, release)
		}
		return acquireSlot, releaseSlot
	}
	type gap struct {
		acquireBy, releaseBy     int64
		acquireSlot, releaseSlot int
	}
	var gaps []gap
	var uses []lockUse
	// A last section that never begins lets the loop handle the failures after the real sections.
	placed := append(placeLockSections(sections), lockPlacement{&lockSection{acquireFrom: Never}, Never, Never})
	for i, s := range placed {
		if deadlines[0] < s.acquireFrom {
			g := gap{acquireBy: deadlines[0], releaseBy: s.from}
			g.acquireSlot, g.releaseSlot = hold(nil, nil, s.from)
			gaps = append(gaps, g)
		}
		if s.acquire == nil {
			break
		}
		start, end := min(deadlines[0], s.from), min(s.releaseBy, placed[i+1].from)
		acquireSlot, releaseSlot := hold(s.acquire, s.release, end)
		if !s.acquire.answered() {
			uses = append(uses, lockUse{owner: s.owner, time: start, slot: acquireSlot})
		}
		if s.releaseBy == Never && end != Never {
			uses = append(uses, lockUse{owner: s.owner, release: true, time: end, slot: releaseSlot})
		}
	}
	spares := h.spend(uses, order)
	for _, g := range gaps {
		acquire, release := spares.take(g.acquireBy, g.releaseBy)
		order[g.acquireSlot] = acquire
		if g.releaseBy != Never {
			order[g.releaseSlot] = release
		}
	}
	return order
}

// replay reports whether an order of distinct operations has all answered operations, respects
// real time, and gives their answers.
func (h *lockHistory) replay(order []*Operation) bool {
	state, now, answered := "", int64(math.MinInt64), 0
	for _, o := range order {
		if o == nil || o.Return < now {
			return false
		}
		next, fits := apply(Lock, state, o)
		if !fits {
			return false
		}
		state, now = next, max(now, o.Call)
		if o.answered() {
			answered++
		}
	}
	return answered == h.answered
}
