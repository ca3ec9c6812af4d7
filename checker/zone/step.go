package zone

import (
	"encoding/binary"

	"github.com/holdfastdb/holdfast/checker/history"
)

// bound reports whether a compare-and-set must come next.
func (s *search) bound() bool { return s.cluster != none && s.clusters[s.cluster].next != none }

// prefersDeletion guesses whether a delete should precede the next block. It should if the plan
// says so, if the next block cannot be placed, or, in an eager search, if the item that must
// return first is waiting for a delete.
func (s *search) prefersDeletion(limit int64) bool {
	if s.bound() {
		return false
	}
	if s.cluster == none {
		return int(s.head) == len(s.heads) || s.plan.twice.has(s.slot)
	}
	if int(s.head) == len(s.heads) {
		return true
	}
	if b := s.clusters[s.cluster].block; b != none && s.plan.deletes.has(s.plan.position[b]) {
		return true
	}
	next, urgent := &s.items[s.heads[s.head]], &s.items[s.byReturn[s.earliest]]
	return needsAbsence(next) || next.op.Call > limit ||
		s.eager && (urgent.role == misses || urgent.role == deletes && urgent.version == 0)
}

func needsAbsence(it *item) bool { return it.op.Kind == history.PutIfAbsent }

// begin places the first item of a block, if possible, followed by the rest of the block.
func (s *search) begin(h int32) bool {
	it := &s.items[h]
	if s.bound() || s.owes && it.op.Kind != history.PutIfAbsent {
		return false
	}
	floor := s.floor
	switch it.op.Kind {
	case history.Erase:
		if s.cluster == none {
			return false
		}
	case history.PutIfAbsent:
		if s.cluster != none {
			return false
		}
	case history.CASValue:
		if s.cluster == none || s.items[s.clusters[s.cluster].writer].value != it.expect {
			return false
		}
	case history.CASVersion:
		want := it.op.ExpectVersion
		if s.cluster == none || want < floor || s.exact && want != floor {
			return false
		}
		floor = want
	}
	if !s.change(h, floor) {
		return false
	}
	if it.cluster != none && s.clusters[it.cluster].block != none {
		s.slot = s.plan.position[s.clusters[it.cluster].block]
	}
	return s.follow()
}

// change applies a write or a delete on top of a version.
func (s *search) change(i int32, floor uint64) bool {
	it := &s.items[i]
	if it.version == 0 {
		s.floor, s.exact = floor+1, false
	} else {
		if it.version <= floor || int(s.version) < len(s.versions) && s.versions[s.version] != i {
			return false
		}
		s.floor, s.exact = it.version, true
		s.version++
	}
	s.cluster, s.owes = it.cluster, false
	s.take(i)
	return true
}

// follow continues a block, alternating between the readers of a value and the next
// compare-and-set. The next call of settle detects any remaining mismatch.
func (s *search) follow() bool {
	for s.bound() {
		if !s.settle() {
			s.blocked()
			return s.undo()
		}
		w := s.clusters[s.clusters[s.cluster].next].writer
		it := &s.items[w]
		floor := s.floor
		if it.op.Kind == history.CASVersion {
			if it.op.ExpectVersion < floor || s.exact && it.op.ExpectVersion != floor {
				return s.undo()
			}
			floor = it.op.ExpectVersion
		}
		if it.op.Call > s.limit() || !s.change(w, floor) {
			s.blocked()
			return s.undo()
		}
	}
	return true
}

// undo returns to the last frame. Its result is always false, for callers that report failure.
func (s *search) undo() bool {
	s.retreat()
	return false
}

// placeDelete places a delete of unknown version or outcome.
func (s *search) placeDelete(limit int64) bool {
	if s.bound() || s.owes {
		return false
	}
	chosen := s.nextFloating(limit)
	if s.cluster == none {
		// The key is absent, so the delete can only have found a write that was never seen.
		if chosen == none || !s.useSpare(limit) {
			return false
		}
		s.slot = 0
	}
	if chosen == none {
		if !s.within(s.lost, s.lose, limit) {
			return false
		}
		chosen = s.lost[s.lose]
		s.lose++
		s.owes = true
	}
	s.floor, s.exact = s.floor+1, false
	s.cluster = none
	s.take(chosen)
	return true
}

func (s *search) within(list []int32, at int32, limit int64) bool {
	return int(at) < len(list) && s.items[list[at]].op.Call < limit
}

// useSpare places a write that was never seen, if real time allows one.
func (s *search) useSpare(limit int64) bool {
	s.spare = s.unplaced(s.spares, s.spare)
	if !s.within(s.spares, s.spare, limit) {
		return false
	}
	s.floor, s.exact = s.floor+1, false
	s.take(s.spares[s.spare])
	s.spare++
	return true
}

// deleteUnseen places a write that was never seen, followed by the next change of known version,
// which must be a delete.
func (s *search) deleteUnseen(limit int64) bool {
	if s.cluster != none || s.owes || int(s.version) == len(s.versions) {
		return false
	}
	next := s.versions[s.version]
	if it := &s.items[next]; it.role != deletes || it.op.Call > limit {
		return false
	}
	return s.useSpare(limit) && s.change(next, s.floor) || s.undo()
}

// nextFloating returns the delete that returned first among the deletes of unknown version that
// can be placed now, or none.
func (s *search) nextFloating(limit int64) int32 {
	s.float = s.unplaced(s.floating, s.float)
	chosen := none
	for at := s.float; s.within(s.floating, at, limit); at++ {
		s.budget--
		if i := s.floating[at]; !s.done[i] && (chosen == none || s.items[i].ret < s.items[chosen].ret) {
			chosen = i
		}
	}
	return chosen
}

// known reports whether the search has already failed from this state.
func (s *search) known() bool {
	if len(s.failed) == 0 {
		return false
	}
	_, known := s.failed[s.state()]
	return known
}

// state encodes exactly what determines whether the remaining items can be ordered: the set of
// placed items and the state of the register.
func (s *search) state() string {
	var b []byte
	b = binary.AppendVarint(b, int64(s.cluster))
	b = binary.AppendUvarint(b, s.floor)
	flags := byte(0)
	if s.exact {
		flags |= 1
	}
	if s.owes {
		flags |= 2
	}
	b = append(b, flags)
	limit := s.limit()
	b = binary.AppendVarint(b, int64(s.earliest))
	b = binary.AppendVarint(b, int64(s.lose))
	b = binary.AppendVarint(b, int64(s.spare))
	// All items before earliest are placed, and only a few after it.
	for i, left := int(s.earliest), s.responded-int(s.earliest); left > 0; i++ {
		s.budget--
		if s.done[s.byReturn[i]] {
			left--
			b = binary.AppendVarint(b, int64(i))
		}
	}
	b = append(b, 0xff)
	s.quiet = s.unplaced(s.silent, s.quiet)
	b = binary.AppendVarint(b, int64(s.quiet))
	for i := int(s.quiet); i < len(s.silent) && s.items[s.silent[i]].op.Call < limit; i++ {
		s.budget--
		if s.done[s.silent[i]] {
			b = binary.AppendVarint(b, int64(i))
		}
	}
	return string(b)
}
