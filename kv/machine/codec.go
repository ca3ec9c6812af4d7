package machine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/raft/canon"
)

// commandVersion is the first byte of every encoded command.
const commandVersion = 1

// Errors of decoding, besides those of package canon.
var (
	errVersion = errors.New("unknown format version")
	errKind    = errors.New("unknown kind of command, operation or condition")
)

// AppendCommand appends the encoding of c to dst (docs/formats.md, "Commands").
func AppendCommand(dst []byte, c *Command) []byte {
	dst = append(dst, commandVersion, byte(c.Kind))
	dst = binary.AppendUvarint(dst, uint64(c.Time))
	dst = binary.AppendUvarint(dst, c.Session)
	dst = binary.AppendUvarint(dst, c.Seq)
	dst = binary.AppendUvarint(dst, c.Acked)
	dst = binary.AppendUvarint(dst, uint64(len(c.Ops)))
	for i := range c.Ops {
		dst = appendOp(dst, &c.Ops[i])
	}
	if c.Kind.ofTxn() {
		dst = appendTxn(dst, c.Txn)
	}
	return dst
}

// tagExpiry is Op.Expiry in the first byte of an operation. For OpRestore it says that a TTL
// follows. In an OpLease the same bit is tagUser, which says that Op.User follows the TTL.
const (
	tagExpiry = 0x80
	tagUser   = 0x80
)

func appendOp(dst []byte, op *Op) []byte {
	tag := byte(op.Kind) | byte(op.Cond)<<4
	if op.Expiry || op.restoresTTL() {
		tag |= tagExpiry
	}
	if op.hasUser() {
		tag |= tagUser
	}
	dst = canon.AppendString(append(dst, tag), op.Key)
	switch op.Kind {
	case OpPut:
		dst = canon.AppendString(dst, op.Value)
	case OpRestore:
		dst = binary.AppendUvarint(canon.AppendString(dst, op.Value), op.Version)
		if op.restoresTTL() {
			dst = binary.AppendUvarint(dst, uint64(op.TTL))
		}
	case OpIncrement:
		dst = binary.AppendVarint(dst, op.Delta)
	case OpLeasedPut:
		dst = canon.AppendString(dst, op.Value)
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, op.Lease), uint64(op.TTL))
	case OpLease, OpKeepLease, OpEndLease:
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, op.Lease), uint64(op.TTL))
		if op.hasUser() {
			dst = canon.AppendString(dst, op.User)
		}
	case OpExpire:
		dst = binary.AppendUvarint(append(dst, byte(op.If)), uint64(op.TTL))
	case OpErase, OpGet:
	}
	switch op.Cond {
	case CondVersion:
		dst = binary.AppendUvarint(dst, op.CondVersion)
	case CondValue:
		dst = canon.AppendString(dst, op.CondValue)
	case CondNone, CondAbsent, CondExists:
	}
	return dst
}

func (op *Op) hasUser() bool { return op.Kind == OpLease && len(op.User) > 0 }

// Records are read with Uvarint, which accepts any form of a number: stricter decoding would let
// versions of the program compute different states.

// DecodeCommand decodes a command. Its byte slices share memory with b.
func DecodeCommand(b []byte) (Command, error) {
	var c Command
	err := decodeCommand(&c, b)
	return c, err
}

// decodeCommand is DecodeCommand into c, whose Ops are reused.
func decodeCommand(c *Command, b []byte) error {
	ops := c.Ops[:0]
	*c = Command{}
	r := canon.NewReader(b)
	if v := r.Byte(); r.Err() == nil && v != commandVersion {
		return errVersion
	}
	c.Kind = CommandKind(r.Byte())
	c.Time = int64(r.Uvarint())
	c.Session, c.Seq, c.Acked = r.Uvarint(), r.Uvarint(), r.Uvarint()
	n := count(&r)
	if err := r.Err(); err != nil {
		return err
	}
	if c.Kind < CmdApply || c.Kind > CmdRaiseVersions || !c.Kind.hasOps() && n != 0 {
		return errKind
	}
	for range n {
		var op Op
		if err := decodeOp(&op, &r); err != nil {
			return err
		}
		if (op.Kind == OpRestore) != (c.Kind == CmdRestore) {
			return errKind
		}
		ops = append(ops, op)
	}
	c.Ops = ops
	if c.Kind.ofTxn() {
		var err error
		c.Txn, err = decodeTxn(&r)
		return err
	}
	return r.Done()
}

func decodeOp(op *Op, r *canon.Reader) error {
	tag := r.Byte()
	op.Kind, op.Cond, op.Expiry = OpKind(tag&15), CondKind(tag>>4&7), tag&tagExpiry != 0
	op.Key = text(r)
	switch op.Kind {
	case OpPut:
		op.Value = text(r)
	case OpRestore:
		op.Value, op.Version = text(r), r.Uvarint()
		if op.Expiry {
			op.TTL = time.Duration(r.Uvarint())
			op.Expiry = op.TTL == 0 // rejected below
		}
	case OpIncrement:
		delta := r.Uvarint()
		op.Delta = int64(delta>>1) ^ -int64(delta&1) // as AppendVarint writes it
	case OpLeasedPut:
		op.Value, op.Lease, op.TTL = text(r), r.Uvarint(), time.Duration(r.Uvarint())
	case OpLease, OpKeepLease, OpEndLease:
		op.Lease, op.TTL = r.Uvarint(), time.Duration(r.Uvarint())
		if op.Kind == OpLease && tag&tagUser != 0 {
			op.User = text(r)
			op.Expiry = !op.hasUser() // an empty name is rejected below, as by earlier versions
		}
	case OpExpire:
		op.If, op.TTL = ExpireIf(r.Byte()), time.Duration(r.Uvarint())
	case OpErase, OpGet:
	}
	switch op.Cond {
	case CondVersion:
		op.CondVersion = r.Uvarint()
	case CondValue:
		op.CondValue = text(r)
	case CondNone, CondAbsent, CondExists:
	}
	if err := r.Err(); err != nil {
		return err
	}
	if op.Kind < OpPut || op.Kind > OpExpire || op.Cond > CondValue || op.Kind == OpRestore && op.Cond != CondNone {
		return errKind
	}
	if op.If > AllExpireIfs || op.Expiry && op.Kind != OpPut && op.Kind != OpGet && op.Kind != OpIncrement {
		return errKind
	}
	return nil
}

// text reads a byte string, which shares memory with the input.
func text(r *canon.Reader) []byte { return r.Bytes(r.Uvarint()) }

// count reads the number of elements that follow, each of at least one byte.
func count(r *canon.Reader) uint64 {
	n := r.Uvarint()
	if n > uint64(len(r.Rest())) {
		r.Fail(canon.ErrShort)
		return 0
	}
	return n
}

// ErrDamaged marks errors about records that no machine writes: the replica lost durable state and
// must be rebuilt from its group.
var ErrDamaged = errors.New("machine: the engine's records are damaged")

// damageError is an ErrDamaged without that text.
type damageError struct{ err error }

func (e *damageError) Error() string   { return e.err.Error() }
func (e *damageError) Unwrap() []error { return []error{e.err, ErrDamaged} }

func damagef(format string, args ...any) error {
	return &damageError{fmt.Errorf(format, args...)}
}
