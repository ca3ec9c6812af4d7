package machine

import (
	"encoding/binary"
	"time"

	"github.com/holdfastdb/holdfast/raft/canon"
)

// This file encodes results, for sessions, prepared transactions and messages between nodes. The
// encoding is the status and the number of operations. Each operation follows with a byte of flags
// and, if the flags say so, its version, value, TTL and count.

const (
	flagFound byte = 1 << iota
	flagApplied
	flagCondFailed
	// flagOwnVersion says that Version is the version of the command's own writes, and is omitted.
	flagOwnVersion
	flagVersion
	flagValue
	flagTTL
	flagCount
)

// maxInlineResult is the maximum size of a saved result that is kept in memory and in its session's
// record. Such a result is inline. A larger result is separate: it is stored under its own engine
// key, as are all new results once Limits.MaxSavedBytes is reached.
const maxInlineResult = 1 << 10

// flags returns the result's booleans as one byte.
func (r *OpResult) flags() byte {
	var f byte
	if r.Found {
		f |= flagFound
	}
	if r.Applied {
		f |= flagApplied
	}
	if r.CondFailed {
		f |= flagCondFailed
	}
	return f
}

// plainPut is the encoded result of the most common command, a single successful kvop.Put.
var plainPut = []byte{byte(StatusOK), 1, flagApplied | flagOwnVersion}

// AppendResult appends the encoding of res.Status and res.Ops, which DecodeResult decodes.
func AppendResult(dst []byte, res *Result) []byte { return appendResult(dst, res, 0) }

// DecodeResult decodes the Status and Ops of a result. The values share memory with b.
func DecodeResult(b []byte) (res Result, err error) {
	err = decodeResult(&res, b, 0)
	return res, err
}

// appendResult appends the encoding of a result. ownVersion is the version of the command's writes.
func appendResult(dst []byte, res *Result, ownVersion uint64) []byte {
	dst = append(dst, byte(res.Status))
	dst = binary.AppendUvarint(dst, uint64(len(res.Ops)))
	for i := range res.Ops {
		op := &res.Ops[i]
		f := op.flags()
		switch {
		case op.Version == ownVersion:
			f |= flagOwnVersion
		case op.Version != 0:
			f |= flagVersion
		}
		if op.Value != nil {
			f |= flagValue
		}
		if op.TTL != 0 {
			f |= flagTTL
		}
		if op.Count != 0 {
			f |= flagCount
		}
		dst = append(dst, f)
		if f&flagVersion != 0 {
			dst = binary.AppendUvarint(dst, op.Version)
		}
		if f&flagValue != 0 {
			dst = canon.AppendString(dst, op.Value)
		}
		if f&flagTTL != 0 {
			dst = binary.AppendUvarint(dst, uint64(op.TTL))
		}
		if f&flagCount != 0 {
			dst = binary.AppendUvarint(dst, op.Count)
		}
	}
	return dst
}

// decodeResult is the inverse of appendResult, and sets res.Status and res.Ops. The values share
// memory with b.
func decodeResult(res *Result, b []byte, ownVersion uint64) error {
	r := canon.NewReader(b)
	res.Status = Status(r.Byte())
	if n := readCount(&r); n > 0 {
		res.Ops = make([]OpResult, n)
	}
	for i := range res.Ops {
		op := &res.Ops[i]
		f := r.Byte()
		op.Found = f&flagFound != 0
		op.Applied = f&flagApplied != 0
		op.CondFailed = f&flagCondFailed != 0
		if f&flagOwnVersion != 0 {
			op.Version = ownVersion
		}
		if f&flagVersion != 0 {
			op.Version = r.Uvarint()
		}
		if f&flagValue != 0 {
			op.Value = readBytes(&r)
		}
		if f&flagTTL != 0 {
			op.TTL = time.Duration(r.Uvarint())
		}
		if f&flagCount != 0 {
			op.Count = r.Uvarint()
		}
	}
	return r.Done()
}
