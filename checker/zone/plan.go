package zone

import (
	"math/bits"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// plan guesses after which blocks there is a delete of unknown version or outcome, given the
// order of the blocks. It is only a guess: the search tries the other way too.
//
// Slots are the gaps between blocks, and slot 0 precedes the first block. Real time restricts each
// delete, and each response that shows the key absent, to a window of slots. A delete needs a slot
// of its own, such a response needs any slot with a delete, and a put-if-absent needs a delete in
// the slot directly before it. A matching decides which delete goes where.
type plan struct {
	position []int32 // by block: the slot that follows it
	deletes  marks   // slots at which a delete is to take effect
	// twice marks the slots with a second delete, which deletes a write that was never seen.
	twice marks
	// witnessed: the responses to deletes report where they took effect.
	witnessed bool
}

// window is the range of slots that real time allows for an item that belongs to no block.
type window struct {
	from, to int32
	deletes  bool
	// item is the window's item. slot is the slot assigned to a delete, or none.
	item, slot int32
}

// marks is a set of small numbers.
type marks []uint64

func newMarks(n int) marks       { return make(marks, n/64+1) }
func (m marks) has(i int32) bool { return m[i>>6]>>(i&63)&1 == 1 }
func (m marks) set(i int32)      { m[i>>6] |= 1 << (i & 63) }
func (m marks) clear(i int32)    { m[i>>6] &^= 1 << (i & 63) }

// last returns the highest member in an inclusive range, or none.
func (m marks) last(from, to int32) int32 {
	for w := to >> 6; w >= from>>6; w-- {
		word := m[w]
		if w == to>>6 {
			word &= ^uint64(0) >> (63 - to&63)
		}
		if word != 0 {
			if i := w<<6 + 63 - int32(bits.LeadingZeros64(word)); i >= from {
				return i
			}
			return none
		}
	}
	return none
}

// newPlan makes a plan for blocks in the order in which the search prefers them.
func (s *search) newPlan(order []int32) plan {
	n := len(order)
	p := plan{position: make([]int32, n), deletes: newMarks(n), twice: newMarks(n)}
	free, absent, unclaimed := newMarks(n), newMarks(n), newMarks(n)
	absent.set(0)
	for i, b := range order {
		slot := int32(i + 1)
		p.position[b] = slot
		first := &s.items[s.blocks[b].first]
		if first.role == deletes {
			absent.set(slot)
			continue
		}
		free.set(slot)
		if i+1 == n {
			continue
		}
		if next := &s.blocks[order[i+1]]; s.blocks[b].top != 0 && next.base == s.blocks[b].top+1 {
			free.clear(slot)
		} else if needsAbsence(&s.items[next.first]) {
			unclaimed.set(slot)
		}
	}
	m := matching{search: s, plan: &p, free: free, absent: absent, forced: unclaimed, windows: s.windows(order, &p)}
	m.run()
	return p
}

// windows returns the windows of the deletes of unknown version and of the responses that show the
// key absent.
func (s *search) windows(order []int32, p *plan) []window {
	n := len(order)
	// called[i] is the latest call in the blocks up to i, and returned[i] is the earliest return
	// in the blocks from i on. Both are non-decreasing.
	called, returned := make([]int64, n), make([]int64, n)
	for i, b := range order {
		called[i], returned[i] = s.blocks[b].ownCall, s.blocks[b].ownRet
	}
	for i := 1; i < n; i++ {
		called[i] = max(called[i], called[i-1])
	}
	for i := n - 2; i >= 0; i-- {
		returned[i] = min(returned[i], returned[i+1])
	}
	place := s.witness(order)
	list := make([]window, 0, len(s.misses)+len(s.floating))
	for _, items := range [][]int32{s.floating, s.misses} {
		for _, i := range items {
			it := &s.items[i]
			from, _ := slices.BinarySearch(returned, it.op.Call)
			to, _ := slices.BinarySearch(called, it.ret)
			w := window{from: int32(from), to: int32(to), deletes: it.role == deletes, item: i, slot: none}
			if slot := place(it); w.deletes && slot != none {
				w.from, w.to, p.witnessed = slot, slot, true
			}
			list = append(list, w)
		}
	}
	return list
}

// witness returns a function that maps a delete to a slot, using the log position in its response,
// or to none if the response has no position. The slot is only a hint, so it need not be correct.
func (s *search) witness(order []int32) func(*item) int32 {
	// Use each block's lowest known version. A block without one inherits its predecessor's.
	versions := make([]uint64, len(order))
	for i, b := range order {
		versions[i] = s.blocks[b].version
		if i > 0 {
			versions[i] = max(versions[i], versions[i-1])
		}
	}
	offset := history.Offset(s.ops)
	return func(it *item) int32 {
		if it.op.Result.Index == 0 || len(s.versions) == 0 {
			return none
		}
		slot, _ := slices.BinarySearch(versions, it.op.Result.Index+offset)
		return int32(slot)
	}
}
