package txn

import "github.com/holdfastdb/holdfast/checker/txn/internal/order"

// In many stores, deleting a missing key writes nothing. That matters at snapshot isolation: such
// a delete conflicts with no other transaction, and does not remove what another transaction
// inserts after the snapshot. If the history does not say whether a delete found its key, the
// replay therefore skips it whenever its snapshot lacks the key. This also admits every history of
// a store in which each delete is a write.

// mayBeSkipped reports whether a write takes effect only if the snapshot has its key.
func (s *search) mayBeSkipped(w int32) bool {
	return s.level == snapshotIsolation && s.writes[s.final(w)].blind
}

// noteSnapshot records which writes the blind deletes of a transaction find in its snapshot.
func (s *search) noteSnapshot(t int32) {
	for w := s.txns[t].writes; w < s.writesEnd(t); w++ {
		if s.mayBeSkipped(w) {
			s.foundBy[w] = s.state[s.writes[w].key].write
		}
	}
}

// missing returns the read that a delete amounts to if it is skipped.
func (s *search) missing(w int32) *read {
	return &read{txn: s.writes[w].txn, key: s.writes[w].key, item: absent, from: open}
}

// skipped reports whether the candidate skips a write.
func (s *search) skipped(w int32) bool {
	return s.mayBeSkipped(w) && s.agrees(s.missing(w), s.foundBy[w])
}

// earliest returns the first node at which the key of a committed write can no longer have an
// older value. After the snapshot of a blind delete, the key is either already missing or locked.
func (s *search) earliest(w int32) int32 {
	if s.mayBeSkipped(w) {
		return s.snapshot(s.writes[w].txn)
	}
	return s.commit(s.writes[w].txn)
}

// noConflict requires that two writes of a key do not overlap, or that one of them is skipped.
func (s *search) noConflict(earlier, later int32) constraint {
	t, u := s.writes[earlier].txn, s.writes[later].txn
	ways := []constraint{s.either([]order.Literal{order.Before(s.commit(t), s.snapshot(u)), order.Before(s.commit(u), s.snapshot(t))}, u, t)}
	for _, w := range [2]int32{later, earlier} {
		if s.mayBeSkipped(w) {
			ways = append(ways, s.otherSource(s.missing(w), s.obstacleOf(s.foundBy[w])))
		}
	}
	return func(yield func(order.Literal) bool) {
		for _, way := range ways {
			for l := range way {
				if !yield(l) {
					return
				}
			}
		}
	}
}
