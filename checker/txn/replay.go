package txn

import (
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn/internal/order"
)

// keyState is the state of a key during a replay.
type keyState struct {
	// write is the key's current write, and previous is the write before it. Either may be
	// initially.
	write, previous int32
	// length is the number of elements that were appended.
	length int32
	// newest is the highest version that a write or a read has reported, and reporter is the node
	// that reported it. current is set if newest is the version of write.
	reporter int32
	newest   uint64
	current  bool
}

// change is the state that a key had before a position of the replay.
type change struct {
	at, key int32
	keyState
}

// update returns the state of a key for modification.
func (s *search) update(key int32) *keyState {
	s.undo = append(s.undo, change{s.at, key, s.state[key]})
	return &s.state[key]
}

// rewind undoes the replay from a position on.
func (s *search) rewind(to int32) {
	for len(s.undo) > 0 && s.undo[len(s.undo)-1].at >= to {
		c := &s.undo[len(s.undo)-1]
		s.state[c.key], s.undo = c.keyState, s.undo[:len(s.undo)-1]
	}
	s.at = to
}

// replay executes the node at the current position. It returns a constraint that the node violates,
// or nil.
func (s *search) replay() constraint {
	node := s.Nodes()[s.at]
	t, ok := s.txnAt(node)
	if !ok || !s.committed(t) {
		return nil
	}
	x, reads, writes := &s.txns[t], s.readsEnd(t), s.writesEnd(t)
	s.budget.Spend(int64(reads - x.reads + writes - x.writes))
	var violated constraint
	for i := x.reads; i < reads && violated == nil && node == s.snapshot(t) && s.level > readUncommitted; i++ {
		violated = s.replayRead(&s.reads[i])
	}
	if node != s.commit(t) {
		s.noteSnapshot(t)
	}
	// All writes are checked against the state before the transaction, so they are applied
	// afterwards.
	for w := x.writes; w < writes && violated == nil && node == s.commit(t); w++ {
		violated = s.checkWrite(w)
	}
	for w := x.writes; w < writes && violated == nil && node == s.commit(t); w++ {
		violated = s.applyWrite(w)
	}
	return violated
}

// ignored reports whether a key is left out of the replay.
func (s *search) ignored(key int32) bool { return len(s.mixed) > 0 && s.mixed[key] }

// replayRead checks that the state explains a read.
func (s *search) replayRead(r *read) constraint {
	switch {
	case r.from == s.state[r.key].write || s.ignored(r.key):
		return nil
	case r.from == open:
		return s.replayAmbiguous(r)
	case r.from != initially && !s.applied(r.from):
		return s.comeFirst(r)
	case s.level == readCommitted:
		return nil
	}
	return s.notBetween(r)
}

// replayAmbiguous checks a read that several writes could explain.
func (s *search) replayAmbiguous(r *read) constraint {
	k, length := &s.state[r.key], s.lengthOf(r)
	switch {
	case length > k.length, length > 0 && length < k.length && s.level > readCommitted:
		return s.otherLength(r, length)
	case s.level == readCommitted && (length > 0 || s.agrees(r, k.write) || s.source(r) != open):
		return nil
	case s.agrees(r, k.write):
		return s.replayVersion(r)
	case s.level == readCommitted:
		return s.otherSource(r, s.obstacleOf(initially))
	}
	return s.otherSource(r, s.obstacleOf(k.write))
}

// replayVersion checks the version that an ambiguous read reports for the current state.
func (s *search) replayVersion(r *read) constraint {
	if r.item < 0 {
		return nil
	}
	switch k, version := &s.state[r.key], s.items[r.item].version; {
	case version == 0 || k.current && version == k.newest:
	case k.current:
		return s.otherSource(r, obstacle{node: k.reporter, after: k.reporter})
	case version <= k.newest:
		return s.sameVersion(r)
	default:
		k = s.update(r.key)
		k.newest, k.reporter, k.current = version, s.snapshot(r.txn), true
	}
	return nil
}

// checkWrite checks that a write's version is new, and that it conflicts with no other write.
func (s *search) checkWrite(w int32) constraint {
	x := &s.writes[w]
	k := &s.state[x.key]
	switch {
	case s.ignored(x.key) || s.skipped(w):
	case x.version != 0 && x.version <= k.newest:
		reporter, _ := s.txnAt(k.reporter)
		return s.either([]order.Literal{order.Before(s.commit(x.txn), k.reporter)}, x.txn, reporter)
	case s.level == snapshotIsolation && k.write != initially && x.next < 0:
		if !s.Holds(order.Before(s.commit(s.writes[k.write].txn), s.snapshot(x.txn))) {
			return s.noConflict(k.write, w)
		}
	}
	return nil
}

// applyWrite changes the state. An appended element must be the next one of the longest list that
// was read, and no read may end in the middle of a transaction.
func (s *search) applyWrite(w int32) constraint {
	x := &s.writes[w]
	if s.ignored(x.key) || s.skipped(w) {
		return nil
	}
	k := s.update(x.key)
	if l := s.lists[x.key]; l != nil && int(k.length) < len(l.elements) {
		if l.elements[k.length] != x.value || x.next >= 0 && l.ends[k.length+1] {
			return s.otherOffset(w)
		}
	}
	k.length++
	if x.version != 0 {
		k.newest, k.reporter = x.version, s.commit(x.txn)
	}
	if x.next < 0 {
		if k.write != initially {
			s.overwrittenBy[k.write] = w
		}
		k.write, k.previous, k.current = w, k.write, x.version != 0
	}
	return nil
}

// applied reports whether a write has been applied before the current position.
func (s *search) applied(w int32) bool {
	t := s.writes[w].txn
	return s.committed(t) && s.Position(s.commit(t)) < s.at
}

// lengthOf returns the length of the list that a read returned, or 0.
func (p *problem) lengthOf(r *read) int32 {
	if r.item < 0 {
		return 0
	}
	return int32(len(p.items[r.item].list))
}

// agrees reports whether an ambiguous read may have seen a write, which may be initially. For a
// list it compares only the last element.
func (p *problem) agrees(r *read, w int32) bool {
	if w == initially {
		return p.lengthOf(r) == 0 && p.fitsInitial(r.item)
	}
	x := &p.writes[w]
	if r.item < 0 || x.kind == history.Erase {
		return (x.kind == history.Erase) == (r.item == absent)
	}
	it := &p.items[r.item]
	value := it.value
	if len(it.list) > 0 {
		value = it.list[len(it.list)-1]
	}
	return (it.anything || value == x.value) && (it.version == x.version || it.version == 0 || x.version == 0)
}

// source returns a write before the reader's snapshot that explains a read, initially, or open if
// there is none. From snapshot isolation on, it is the last such write.
func (s *search) source(r *read) int32 {
	if r.from != open {
		return r.from
	}
	best, bestAt, end := open, int32(-1), s.Position(s.snapshot(r.txn))
	if s.agrees(r, initially) {
		best = initially
		if s.level == readCommitted {
			return best
		}
	}
	writes := s.writesOf.of(r.key)
	s.budget.Spend(int64(len(writes)))
	for _, w := range writes {
		x := &s.writes[w]
		if at := s.Position(s.commit(x.txn)); x.next < 0 && bestAt < at && at < end && s.committed(x.txn) && s.agrees(r, w) && !s.skipped(w) {
			best, bestAt = w, at
		}
	}
	return best
}
