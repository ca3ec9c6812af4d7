package machine

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/raft/canon"
)

// session is the state of one client: which of its requests were executed, with which results.
type session struct {
	id uint64
	// lastActive and lastIndex are log time and index of the session's last entry. The log time
	// never goes back, so the order by lastIndex is that of inactivity, without ties.
	lastActive int64
	lastIndex  uint64
	// floor: the client has the results of all numbers up to it.
	floor uint64
	// saved has the results of executed numbers above floor, ascending.
	saved []saved
	// large is the sum of saved.large.
	large int

	// dirty: the engine's record must be written.
	dirty bool
	// The neighbours in table's order.
	older, newer *session
}

// saved is one saved result.
type saved struct {
	seq   uint64
	index uint64 // of the first execution
	// separate: the result has an engine key of its own; enc is then only set until the end of the
	// Apply that saved it.
	separate bool
	enc      []byte
	// large is the size of a result above inlineResult that was saved at LevelBounds or later, and 0
	// for all others.
	large int
}

// These values of a byte in the session's record say where a saved result is.
const (
	savedInline byte = iota
	savedSeparate
	// savedLarge is savedSeparate, followed by the size of the result.
	savedLarge
)

// find returns where number seq is or belongs in saved.
func (s *session) find(seq uint64) (int, bool) {
	if n := len(s.saved); n == 0 || s.saved[n-1].seq < seq {
		return n, false
	}
	return slices.BinarySearchFunc(s.saved, seq, func(r saved, seq uint64) int {
		switch {
		case r.seq < seq:
			return -1
		case r.seq > seq:
			return 1
		}
		return 0
	})
}

// appendRecord appends the session's engine record.
func (s *session) appendRecord(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(s.lastActive))
	dst = binary.AppendUvarint(dst, s.lastIndex)
	dst = binary.AppendUvarint(dst, s.floor)
	dst = binary.AppendUvarint(dst, uint64(len(s.saved)))
	for i := range s.saved {
		r := &s.saved[i]
		dst = binary.AppendUvarint(dst, r.seq-s.floor)
		dst = binary.AppendUvarint(dst, r.index)
		switch {
		case r.large > 0:
			dst = binary.AppendUvarint(append(dst, savedLarge), uint64(r.large))
		case r.separate:
			dst = append(dst, savedSeparate)
		default:
			dst = canon.AppendString(append(dst, savedInline), r.enc)
		}
	}
	return dst
}

func decodeSession(id uint64, b []byte) (*session, error) {
	r := canon.NewReader(b)
	s := &session{id: id, lastActive: int64(r.Uvarint()), lastIndex: r.Uvarint(), floor: r.Uvarint()}
	s.saved = make([]saved, count(&r))
	for i := range s.saved {
		e := &s.saved[i]
		e.seq = s.floor + r.Uvarint()
		e.index = r.Uvarint()
		switch r.Byte() {
		case savedLarge:
			e.separate, e.large = true, int(r.Upto(math.MaxUint8*pieceBytes))
			s.large += e.large
		case savedSeparate:
			e.separate = true
		default:
			e.enc = slices.Clone(text(&r))
		}
	}
	return s, r.Done()
}

// table has the sessions, by id and in order of their last activity.
type table struct {
	byID           map[uint64]*session
	oldest, newest *session
	// results counts the saved results of all sessions, bytes the size of those in memory.
	results, bytes int
	// large is the sum of session.large.
	large int
}

func (t *table) addLarge(s *session, bytes int) {
	s.large += bytes
	t.large += bytes
}

// push makes s the newest session.
func (t *table) push(s *session) {
	s.older, s.newer = t.newest, nil
	if t.newest != nil {
		t.newest.newer = s
	} else {
		t.oldest = s
	}
	t.newest = s
}

// unlink removes s from the order.
func (t *table) unlink(s *session) {
	if s.older != nil {
		s.older.newer = s.newer
	} else {
		t.oldest = s.newer
	}
	if s.newer != nil {
		s.newer.older = s.older
	} else {
		t.newest = s.older
	}
	s.older, s.newer = nil, nil
}

func (t *table) add(s *session) {
	t.byID[s.id] = s
	t.push(s)
	t.results += len(s.saved)
	t.large += s.large
	for i := range s.saved {
		t.bytes += s.saved[i].memory()
	}
}

// memory is the result's size in table.bytes.
func (r *saved) memory() int {
	if r.separate {
		return 0
	}
	return len(r.enc)
}
