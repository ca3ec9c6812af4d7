package machine

import (
	"encoding/binary"
	"time"

	"github.com/holdfastdb/holdfast/raft/canon"
)

// A saved result is the response to a command of a session, kept until the client acknowledges it.
// Its encoding: status, number of operations, then for each a byte of flags and, as these say,
// version, value and time.

const (
	flagFound byte = 1 << iota
	flagApplied
	flagCondFailed
	// flagOwnVersion: Version is the one that the command itself gave.
	flagOwnVersion
	flagVersion
	flagValue
	flagTTL
)

// inlineResult is the maximum size of a saved result in memory and in its session's record; a
// larger one has an engine key of its own.
const inlineResult = 1 << 10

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

// plainPut is the saved result of the most common command: one successful kvop.Put.
var plainPut = []byte{byte(StatusOK), 1, flagApplied | flagOwnVersion}

// AppendResult appends status and results of a command, for DecodeResult.
func AppendResult(dst []byte, res *Result) []byte { return appendSaved(dst, res, 0) }

// DecodeResult decodes status and results of a command, which share memory with b.
func DecodeResult(b []byte) (res Result, err error) {
	err = decodeSaved(&res, b, 0)
	return res, err
}

// appendSaved appends the encoding of a result; own is the version that the command gave.
func appendSaved(dst []byte, res *Result, own uint64) []byte {
	dst = append(dst, byte(res.Status))
	dst = binary.AppendUvarint(dst, uint64(len(res.Ops)))
	for i := range res.Ops {
		op := &res.Ops[i]
		f := op.flags()
		switch {
		case op.Version == own:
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
	}
	return dst
}

// decodeSaved sets Status and Ops of res; own is as in appendSaved. Values share memory with b.
func decodeSaved(res *Result, b []byte, own uint64) error {
	r := canon.NewReader(b)
	res.Status = Status(r.Byte())
	if n := count(&r); n > 0 {
		res.Ops = make([]OpResult, n)
	}
	for i := range res.Ops {
		op := &res.Ops[i]
		f := r.Byte()
		op.Found = f&flagFound != 0
		op.Applied = f&flagApplied != 0
		op.CondFailed = f&flagCondFailed != 0
		if f&flagOwnVersion != 0 {
			op.Version = own
		}
		if f&flagVersion != 0 {
			op.Version = r.Uvarint()
		}
		if f&flagValue != 0 {
			op.Value = text(&r)
		}
		if f&flagTTL != 0 {
			op.TTL = time.Duration(r.Uvarint())
		}
	}
	return r.Done()
}
