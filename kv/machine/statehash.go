package machine

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// chain collects the effects of one entry for the state hash: hash' = xxhash64(hash, index, term,
// effects). Values enter by their own hash, so that they need not be copied.
type chain struct{ buf []byte }

// Types of effects. They are hashed, so never renumber them.
const (
	effectPut byte = iota + 1
	effectErase
	effectOpen
	effectDrop
	effectTouch
	effectTime
	effectResult
	effectOpResult
	effectLevel
	effectRestore
	effectLease
	effectAttach
	effectPromise
	effectDropped
	effectDecision
	effectAborted
	effectTTL
)

// begin starts an entry after a state with this hash.
func (h *chain) begin(hash, index, term uint64) {
	h.buf = binary.LittleEndian.AppendUint64(h.buf[:0], hash)
	h.buf = binary.LittleEndian.AppendUint64(h.buf, index)
	h.buf = binary.LittleEndian.AppendUint64(h.buf, term)
}

// note adds an effect with two numbers.
func (h *chain) note(effect byte, a, b uint64) {
	h.buf = append(h.buf, effect)
	h.buf = binary.AppendUvarint(h.buf, a)
	h.buf = binary.AppendUvarint(h.buf, b)
}

// data adds a byte string of any length.
func (h *chain) data(b []byte) {
	h.buf = binary.AppendUvarint(h.buf, uint64(len(b)))
	if len(b) <= 32 {
		h.buf = append(h.buf, b...)
		return
	}
	h.buf = binary.LittleEndian.AppendUint64(h.buf, xxhash.Sum64(b))
}

// result adds the entry's result.
func (h *chain) result(res *Result) {
	var dup uint64
	if res.Duplicate {
		dup = res.ResultIndex
	}
	h.note(effectResult, uint64(res.Status), dup)
	for i := range res.Ops {
		op := &res.Ops[i]
		h.note(effectOpResult, uint64(op.flags()), op.Version)
		h.data(op.Value)
		if op.TTL != 0 {
			h.note(effectTTL, uint64(op.TTL), 0)
		}
	}
}

// sum returns the new hash.
func (h *chain) sum() uint64 { return xxhash.Sum64(h.buf) }
