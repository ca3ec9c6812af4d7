package machine

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/raft/canon"
)

// session records which requests of one client were executed, and with which results.
type session struct {
	id uint64
	// lastActive and lastIndex are the log time and the index of the session's last entry. The log
	// time never decreases, so lastIndex orders sessions by inactivity, without ties.
	lastActive int64
	lastIndex  uint64
	// acked is the sequence number up to which the client has acknowledged all results.
	acked uint64
	// saved holds the results of the executed sequence numbers above acked, in ascending order.
	saved []savedResult
	// largeBytes is the sum of savedResult.largeBytes.
	largeBytes int

	// dirty is set if the session's record has to be written with the current batch.
	dirty bool
	// older and newer link the sessions in order of their last activity.
	older, newer *session
}

// savedResult is the result of a command, kept for retries until the client acknowledges it.
type savedResult struct {
	seq   uint64
	index uint64 // of the entry that executed the command
	// separate is set if the result is stored under its own engine key instead of in the session's
	// record. In that case encoded is only kept until the batch that saves the result is committed.
	separate bool
	encoded  []byte
	// largeBytes is the size of the result if it exceeds maxInlineResult and was saved at
	// LevelBounds or later. Otherwise it is 0.
	largeBytes int
}

// memory returns the size that the result contributes to sessionTable.inlineBytes.
func (r *savedResult) memory() int {
	if r.separate {
		return 0
	}
	return len(r.encoded)
}

// In a session's record, one of these bytes says where each saved result is stored.
const (
	savedInline byte = iota
	savedSeparate
	// savedLarge is like savedSeparate, but is followed by the size of the result.
	savedLarge
)

// find returns the position in s.saved at which a sequence number is, or would be inserted.
func (s *session) find(seq uint64) (int, bool) {
	if n := len(s.saved); n == 0 || s.saved[n-1].seq < seq {
		return n, false
	}
	return slices.BinarySearchFunc(s.saved, seq, func(r savedResult, seq uint64) int {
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
	dst = binary.AppendUvarint(dst, s.acked)
	dst = binary.AppendUvarint(dst, uint64(len(s.saved)))
	for i := range s.saved {
		r := &s.saved[i]
		dst = binary.AppendUvarint(dst, r.seq-s.acked)
		dst = binary.AppendUvarint(dst, r.index)
		switch {
		case r.largeBytes > 0:
			dst = binary.AppendUvarint(append(dst, savedLarge), uint64(r.largeBytes))
		case r.separate:
			dst = append(dst, savedSeparate)
		default:
			dst = canon.AppendString(append(dst, savedInline), r.encoded)
		}
	}
	return dst
}

func decodeSession(id uint64, b []byte) (*session, error) {
	r := canon.NewReader(b)
	s := &session{id: id, lastActive: int64(r.Uvarint()), lastIndex: r.Uvarint(), acked: r.Uvarint()}
	s.saved = make([]savedResult, readCount(&r))
	for i := range s.saved {
		e := &s.saved[i]
		e.seq = s.acked + r.Uvarint()
		e.index = r.Uvarint()
		switch r.Byte() {
		case savedLarge:
			e.separate, e.largeBytes = true, int(r.Upto(math.MaxUint8*pieceBytes))
			s.largeBytes += e.largeBytes
		case savedSeparate:
			e.separate = true
		default:
			e.encoded = slices.Clone(readBytes(&r))
		}
	}
	return s, r.Done()
}
