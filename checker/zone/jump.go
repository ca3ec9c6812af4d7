package zone

import (
	"math"

	"github.com/holdfastdb/holdfast/checker/history"
)

// jumper is the state of a backjumping search. When the search gets stuck, some item must return
// but cannot be placed. The wrong choice may lie hundreds of choices back, and backtracking
// through all later choices would take too long. So the search jumps straight back to the last
// point at which the item could have been placed, and places it there (the item is pulled). If
// there is no such point, it backtracks from the first point at which the item had been called.
// Jumps skip untried orders, so failing to find an order proves nothing.
type jumper struct {
	// on is set while the search uses jumps.
	on bool
	// pulled holds, for each item, the position in the order to which it was last pulled. The next
	// pull must go further back. pulls lists the items whose pulls are still in effect, sorted by
	// that position.
	pulled []int32
	pulls  []int32
	// blocker is the item that prevented the last block from being placed, or none if unknown.
	blocker int32
}

// jumping searches with jumps until it finds an order or exhausts the budget, and reports whether
// it found one.
func (s *search) jumping() bool {
	s.jumper = jumper{on: true, pulled: make([]int32, len(s.items))}
	defer func() { s.jumper = jumper{} }()
	for i := range s.pulled {
		s.pulled[i] = math.MaxInt32
	}
	for !s.spent() {
		alive := s.settle()
		if alive && int(s.earliest) == len(s.byReturn) {
			s.answer = Accept
			return true
		}
		s.head = s.unplaced(s.heads, s.head)
		if alive {
			s.frames = append(s.frames, frame{point: s.point, ordered: int32(len(s.order))})
			if s.advance(&s.frames[len(s.frames)-1]) {
				continue
			}
		}
		if !s.jump() {
			return false
		}
	}
	return false
}

// culprit returns the item to pull at a dead end: the item that must return first or, if that item
// is waiting for an earlier version, the change that has this version.
func (s *search) culprit() int32 {
	s.limit()
	s.farthest = max(s.farthest, s.earliest)
	urgent := s.byReturn[s.earliest]
	if int(s.version) == len(s.versions) {
		return urgent
	}
	next := s.versions[s.version]
	h := s.headOf(urgent)
	if s.items[next].version <= s.floor || h != none && h != next && s.items[h].version != 0 {
		return next
	}
	return urgent
}

// headOf returns the first item of an item's block, or none if the item is not in a block.
func (s *search) headOf(i int32) int32 {
	it := &s.items[i]
	switch {
	case it.cluster != none && s.clusters[it.cluster].block != none:
		return s.blocks[s.clusters[it.cluster].block].first
	case it.role == deletes && it.version != 0:
		return i
	}
	return none
}

// jump leaves a dead end. It returns false if no choice is left.
func (s *search) jump() bool {
	u := s.culprit()
	crowd := s.crowd(u)
	const most = 4 // how often the item to pull may be replaced at one frame
	changes := 0
	for len(s.frames) > 0 {
		f := &s.frames[len(s.frames)-1]
		s.restore(f)
		limit := s.limit()
		if s.items[u].op.Call >= limit {
			if crowd == none || s.items[crowd].op.Call >= limit {
				break
			}
			u, crowd = crowd, none
		}
		if f.ordered < s.pulled[u] {
			s.blocker = none
			if s.serve(u, limit) {
				s.forget(f.ordered)
				s.pulled[u] = f.ordered
				s.pulls = append(s.pulls, u)
				return true
			}
			// The item could be placed if its blocker came first, so pull the blocker instead.
			if b := s.blocker; changes < most && b != none && b != u && !s.done[b] && s.items[b].op.Call < limit && f.ordered < s.pulled[b] {
				u = b
				changes++
				continue
			}
		}
		changes = 0
		s.frames = s.frames[:len(s.frames)-1]
	}
	return s.stepBack()
}

// stepBack backtracks to the last frame that has an untried choice, and makes that choice.
func (s *search) stepBack() bool {
	for len(s.frames) > 0 {
		f := &s.frames[len(s.frames)-1]
		s.restore(f)
		if s.advance(f) {
			s.forget(f.ordered)
			return true
		}
		s.frames = s.frames[:len(s.frames)-1]
	}
	return false
}

// forget drops the pulls that were undone by truncating the order to the given length.
func (s *search) forget(length int32) {
	for len(s.pulls) > 0 {
		last := s.pulls[len(s.pulls)-1]
		if s.pulled[last] <= length {
			return
		}
		s.pulled[last] = math.MaxInt32
		s.pulls = s.pulls[:len(s.pulls)-1]
	}
}

// crowd returns the delete to pull if more changes precede an item than its version allows: the
// last delete since the last change of known version. It returns none if there is no such delete.
func (s *search) crowd(u int32) int32 {
	if it := &s.items[u]; it.role > deletes || it.version == 0 {
		return none
	}
	for i := len(s.order) - 1; i >= 0; i-- {
		s.budget--
		switch it := &s.items[s.order[i]]; {
		case it.role > deletes:
		case it.version != 0:
			return none
		case it.role == deletes:
			return s.order[i]
		}
	}
	return none
}

// serve places item u, or an item that must precede it, and reports whether it succeeded.
func (s *search) serve(u int32, limit int64) bool {
	it := &s.items[u]
	if it.role == misses || it.role == deletes && it.version == 0 {
		return s.placeDelete(limit)
	}
	h := s.headOf(u)
	if h == none || s.done[h] {
		return false
	}
	switch head := &s.items[h]; {
	case needsAbsence(head) && s.cluster != none:
		if !s.placeDelete(limit) {
			return false
		}
		s.settle()
		return s.mayBegin(h, s.limit()) || s.undo()
	case head.role == deletes && s.cluster == none:
		return s.deleteUnseen(limit)
	}
	return s.mayBegin(h, limit) || s.beginBlind(h, limit)
}

// beginBlind begins a block whose compare-and-set expects a version that no response explains. It
// first places a write that was never seen, and assumes that this write gave the key that version.
// Any such write will do.
func (s *search) beginBlind(h int32, limit int64) bool {
	const most = 64 // the maximum number of writes to consider
	it := &s.items[h]
	if it.cluster == none || !s.clusters[it.cluster].blind || s.bound() || s.owes || it.op.Call >= limit || it.op.ExpectVersion <= s.floor {
		return false
	}
	for at := s.spare; s.within(s.spares, at, limit) && at < s.spare+most; at++ {
		s.budget--
		w := s.spares[at]
		if s.done[w] || needsAbsence(&s.items[w]) && s.cluster != none {
			continue
		}
		s.take(w)
		s.cluster, s.floor, s.exact = s.items[w].cluster, it.op.ExpectVersion, true
		return s.begin(h) || s.undo()
	}
	return false
}

// blocked records which item prevents a block from being placed.
func (s *search) blocked() {
	if s.limit() != history.Never {
		s.blocker = s.byReturn[s.earliest]
	}
}
