package machine

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// stateHasher collects the effects of one entry, and computes the next state hash from them:
// hash' = xxhash64(hash, index, term, effects). A long value is represented by its own hash, so
// that it need not be copied.
type stateHasher struct{ buf []byte }

// The tags of effects. They are input to the hash, so never renumber them.
const (
	hashPut byte = iota + 1
	hashDelete
	hashSessionOpened
	hashSessionDropped
	hashSessionTouched
	hashLogTime
	hashResult
	hashOpResult
	hashLevel
	hashVersions
	hashLease
	hashAttachment
	hashPrepared
	hashPreparedRemoved
	hashDecision
	hashAborted
	hashTTL
	hashKeyspace
)

// begin starts on the entry with the given index and term. hash is the state hash before the entry.
func (h *stateHasher) begin(hash, index, term uint64) {
	h.buf = binary.LittleEndian.AppendUint64(h.buf[:0], hash)
	h.buf = binary.LittleEndian.AppendUint64(h.buf, index)
	h.buf = binary.LittleEndian.AppendUint64(h.buf, term)
}

// add adds an effect and its two arguments.
func (h *stateHasher) add(tag byte, a, b uint64) {
	h.buf = append(h.buf, tag)
	h.buf = binary.AppendUvarint(h.buf, a)
	h.buf = binary.AppendUvarint(h.buf, b)
}

// addBytes adds a byte string of any length.
func (h *stateHasher) addBytes(b []byte) {
	h.buf = binary.AppendUvarint(h.buf, uint64(len(b)))
	if len(b) <= 32 {
		h.buf = append(h.buf, b...)
		return
	}
	h.buf = binary.LittleEndian.AppendUint64(h.buf, xxhash.Sum64(b))
}

// addResult adds the entry's result.
func (h *stateHasher) addResult(res *Result) {
	var dup uint64
	if res.Duplicate {
		dup = res.ResultIndex
	}
	h.add(hashResult, uint64(res.Status), dup)
	for i := range res.Ops {
		op := &res.Ops[i]
		h.add(hashOpResult, uint64(op.flags()), op.Version)
		h.addBytes(op.Value)
		if op.TTL != 0 {
			h.add(hashTTL, uint64(op.TTL), 0)
		}
	}
}

// sum returns the state hash after the entry.
func (h *stateHasher) sum() uint64 { return xxhash.Sum64(h.buf) }
