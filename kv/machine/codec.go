package machine

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// commandVersion is the first byte of every encoded command.
const commandVersion = 1

// Decoding fails with these errors, or with an error of package canon.
var (
	errVersion = errors.New("unknown format version")
	errKind    = errors.New("unknown kind of command, operation or condition")
)

// AppendCommand appends the encoding of c to dst (docs/internals/formats.md, "Commands").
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
	if c.Kind.IsTxn() {
		dst = appendTxn(dst, c.Txn)
	}
	if c.Keyspace != nil && c.Kind.spec().keyspace {
		dst = canon.AppendString(canon.AppendString(dst, c.Keyspace.Name), c.Keyspace.Request)
	}
	return dst
}

// The highest bit of an operation's first byte depends on the kind. For kvop.GrantLease it is
// tagUser, and says that Op.User follows the TTL. For kvop.Restore it is tagExpiry, and says that a
// TTL follows. For the other kinds it is tagExpiry, and holds Op.Expiry.
const (
	tagExpiry = 0x80
	tagUser   = 0x80
)

// tagLease says that a lease follows the TTL of a kvop.Restore. It takes the place of the
// condition.
const tagLease = 0x10

func appendOp(dst []byte, op *kvop.Op) []byte {
	tag := byte(op.Kind) | byte(op.Cond)<<4
	if op.Expiry || op.RestoresTTL() {
		tag |= tagExpiry
	}
	if op.HasUser() {
		tag |= tagUser
	}
	if op.RestoresLease() {
		tag |= tagLease
	}
	dst = canon.AppendString(append(dst, tag), op.Key)
	switch op.Kind {
	case kvop.Put:
		dst = canon.AppendString(dst, op.Value)
	case kvop.Restore:
		dst = binary.AppendUvarint(canon.AppendString(dst, op.Value), op.Version)
		if op.RestoresTTL() {
			dst = binary.AppendUvarint(dst, uint64(op.TTL))
		}
		if op.RestoresLease() {
			dst = binary.AppendUvarint(dst, op.Lease)
		}
	case kvop.Increment:
		dst = binary.AppendVarint(dst, op.Delta)
	case kvop.LeasedPut:
		dst = canon.AppendString(dst, op.Value)
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, op.Lease), uint64(op.TTL))
	case kvop.GrantLease, kvop.RenewLease, kvop.RevokeLease:
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, op.Lease), uint64(op.TTL))
		if op.HasUser() {
			dst = canon.AppendString(dst, op.User)
		}
	case kvop.Expire:
		dst = binary.AppendUvarint(append(dst, byte(op.If)), uint64(op.TTL))
	case kvop.CheckRange:
		dst = binary.AppendUvarint(canon.AppendString(dst, op.RangeArgs.To), op.RangeArgs.Expect.Count)
		dst = binary.BigEndian.AppendUint64(dst, op.RangeArgs.Expect.Sum)
	case kvop.DeleteRange:
		dst = binary.AppendUvarint(canon.AppendString(dst, op.RangeArgs.To), op.RangeArgs.FewerThan)
	case kvop.Delete, kvop.Get:
	}
	switch op.Cond {
	case kvop.CondVersion:
		dst = binary.AppendUvarint(dst, op.CondVersion)
	case kvop.CondValue:
		dst = canon.AppendString(dst, op.CondValue)
	case kvop.CondNone, kvop.CondAbsent, kvop.CondExists:
	}
	return dst
}

// Commands and records are read with Uvarint, which also accepts numbers that are not in their
// shortest form. A stricter decoder would compute a different state than earlier versions of the
// program.

// DecodeCommand decodes a command. Its byte slices share memory with b.
func DecodeCommand(b []byte) (Command, error) {
	var c Command
	err := decodeCommand(&c, b)
	return c, err
}

// decodeCommand is like DecodeCommand, but decodes into c and reuses its Ops.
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
	n := readCount(&r)
	if err := r.Err(); err != nil {
		return err
	}
	if !c.Kind.valid() || !c.Kind.spec().hasOps && n != 0 {
		return errKind
	}
	for range n {
		var op kvop.Op
		if err := decodeOp(&op, &r); err != nil {
			return err
		}
		if (op.Kind == kvop.Restore) != (c.Kind == CmdRestore) {
			return errKind
		}
		ops = append(ops, op)
	}
	c.Ops = ops
	if c.Kind.IsTxn() {
		var err error
		c.Txn, err = decodeTxn(&r)
		return err
	}
	if n == 0 && c.Kind.spec().keyspace {
		c.Keyspace = &KeyspacePart{Name: readBytes(&r), Request: readBytes(&r)}
	}
	return r.Done()
}

func decodeOp(op *kvop.Op, r *canon.Reader) error {
	tag := r.Byte()
	op.Kind, op.Cond, op.Expiry = kvop.Kind(tag&15), kvop.CondKind(tag>>4&7), tag&tagExpiry != 0
	op.Key = readBytes(r)
	switch op.Kind {
	case kvop.Put:
		op.Value = readBytes(r)
	case kvop.Restore:
		op.Value, op.Version = readBytes(r), r.Uvarint()
		if op.Expiry {
			op.TTL = time.Duration(r.Uvarint())
			op.Expiry = op.TTL == 0 // rejected below
		}
		if op.TTL != 0 && op.Cond == tagLease>>4 {
			op.Lease, op.Cond = r.Uvarint(), kvop.CondNone
			op.Expiry = op.Lease < kvop.LeaseBit // rejected below
		}
	case kvop.Increment:
		delta := r.Uvarint()
		op.Delta = int64(delta>>1) ^ -int64(delta&1) // as AppendVarint writes it
	case kvop.LeasedPut:
		op.Value, op.Lease, op.TTL = readBytes(r), r.Uvarint(), time.Duration(r.Uvarint())
	case kvop.GrantLease, kvop.RenewLease, kvop.RevokeLease:
		op.Lease, op.TTL = r.Uvarint(), time.Duration(r.Uvarint())
		if op.Kind == kvop.GrantLease && tag&tagUser != 0 {
			op.User = readBytes(r)
			op.Expiry = !op.HasUser() // an empty name is rejected below, as by earlier versions
		}
	case kvop.Expire:
		op.If, op.TTL = kvop.ExpireIf(r.Byte()), time.Duration(r.Uvarint())
	case kvop.CheckRange:
		op.RangeArgs = &kvop.RangeArgs{To: readBytes(r), Expect: kvop.Digest{Count: r.Uvarint(), Sum: r.Uint64(binary.BigEndian)}}
	case kvop.DeleteRange:
		op.RangeArgs = &kvop.RangeArgs{To: readBytes(r), FewerThan: r.Uvarint()}
	case kvop.Delete, kvop.Get:
	}
	switch op.Cond {
	case kvop.CondVersion:
		op.CondVersion = r.Uvarint()
	case kvop.CondValue:
		op.CondValue = readBytes(r)
	case kvop.CondNone, kvop.CondAbsent, kvop.CondExists:
	}
	if err := r.Err(); err != nil {
		return err
	}
	if !op.Kind.Valid() || !op.Cond.Valid() || op.Kind == kvop.Restore && op.Cond != kvop.CondNone {
		return errKind
	}
	if op.If&^kvop.AllExpireIfs != 0 || op.Expiry && !op.Kind.SupportsExpiry() {
		return errKind
	}
	return nil
}

// readBytes reads a length-prefixed byte string, which shares memory with the input.
func readBytes(r *canon.Reader) []byte { return r.Bytes(r.Uvarint()) }

// readCount reads the length of a list whose elements take at least one byte each.
func readCount(r *canon.Reader) uint64 {
	n := r.Uvarint()
	if n > uint64(len(r.Rest())) {
		r.Fail(canon.ErrShort)
		return 0
	}
	return n
}
