package transfer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// codecVersion is the first byte of every message. Unknown versions are rejected.
const codecVersion = 1

// ackTag follows the version in an Ack. In a Chunk, the Kind takes its place.
const ackTag = 0x80

// maxNumber bounds the number of a chunk, so that sums cannot overflow.
const maxNumber = 1 << 62

// A message consists of the version, the tag, its fields in the order of the struct, and the CRC32C
// of all preceding bytes. Numbers are unsigned varints in their shortest form. Byte strings are
// prefixed with their length. Hashes and stream ids are eight bytes, little endian. Fields that the
// kind of message does not use are omitted.

// Decoding errors, in addition to the errors of package canon.
var (
	errVersion  = errors.New("unknown version of the message format")
	errKind     = errors.New("unknown kind of message")
	errField    = errors.New("the fields contradict each other")
	errChecksum = errors.New("checksum mismatch: the message was corrupted in transit")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// AppendChunk appends the encoding of c to dst. It panics if DecodeChunk would reject c.
func AppendChunk(dst []byte, c *Chunk) []byte {
	if err := c.check(); err != nil {
		panic(fmt.Sprintf("transfer: encoding a malformed chunk: %v", err))
	}
	start := len(dst)
	dst = append(dst, codecVersion, byte(c.Kind))
	for _, v := range [...]uint64{uint64(c.Group), uint64(c.From), uint64(c.To), c.Term, c.Join, c.Mark.Index, c.Mark.Term} {
		dst = binary.AppendUvarint(dst, v)
	}
	dst = canon.AppendString(dst, c.Mark.Config)
	dst = binary.LittleEndian.AppendUint64(dst, c.StateHash)
	dst = binary.LittleEndian.AppendUint64(dst, c.Stream)
	dst = binary.AppendUvarint(dst, c.Try)
	if c.Kind != Probe {
		dst = binary.AppendUvarint(dst, c.Number)
		dst = canon.AppendString(dst, c.After)
	}
	switch c.Kind {
	case Data:
		dst = canon.AppendString(dst, c.Data)
	case End:
		dst = binary.AppendUvarint(dst, c.Pairs)
		dst = binary.LittleEndian.AppendUint64(dst, c.Sum)
	}
	return seal(dst, start)
}

// DecodeChunk decodes exactly one chunk. Its byte strings share memory with b.
func DecodeChunk(b []byte) (Chunk, error) {
	r := open(b)
	c := Chunk{Kind: Kind(r.Byte())}
	if r.Err() == nil && (c.Kind < Probe || c.Kind > End) {
		r.Fail(errKind)
	}
	c.Group, c.From, c.To = raft.GroupID(r.Number()), raft.ReplicaID(r.Number()), raft.ReplicaID(r.Number())
	c.Term, c.Join = r.Number(), r.Number()
	c.Mark = raft.Mark{Index: r.Number(), Term: r.Number(), Config: byteString(&r, MaxConfig)}
	c.StateHash, c.Stream, c.Try = r.Uint64(binary.LittleEndian), r.Uint64(binary.LittleEndian), r.Number()
	if c.Kind != Probe {
		c.Number, c.After = r.Number(), byteString(&r, MaxKey)
	}
	switch c.Kind {
	case Data:
		c.Data = byteString(&r, MaxData)
	case End:
		c.Pairs, c.Sum = r.Number(), r.Uint64(binary.LittleEndian)
	}
	if err := end(&r, c.check); err != nil {
		return Chunk{}, fmt.Errorf("transfer: snapshot chunk: %w", err)
	}
	return c, nil
}

// check returns an error if a field is not allowed for the chunk's kind, or too long.
func (c *Chunk) check() error {
	plain := c.Number == 0 && len(c.After) == 0
	ok := c.Group != 0 && c.From != 0 && c.To != 0 && c.Mark.Index != 0 && c.Try != 0 && c.Number <= maxNumber
	ok = ok && (c.Number != 0 || len(c.After) == 0)
	switch c.Kind {
	case Probe:
		ok = ok && plain && len(c.Data) == 0 && c.Pairs == 0 && c.Sum == 0
	case Data:
		ok = ok && len(c.Data) != 0 && c.Pairs == 0 && c.Sum == 0
	case End:
		ok = ok && len(c.Data) == 0
	default:
		ok = false
	}
	if !ok {
		return errField
	}
	if len(c.Mark.Config) > MaxConfig || len(c.After) > MaxKey || len(c.Data) > MaxData {
		return canon.ErrTooLarge
	}
	return nil
}

// AppendAck appends the encoding of a to dst. It panics if DecodeAck would reject a.
func AppendAck(dst []byte, a *Ack) []byte {
	if err := a.check(); err != nil {
		panic(fmt.Sprintf("transfer: encoding a malformed ack: %v", err))
	}
	start := len(dst)
	dst = append(dst, codecVersion, ackTag)
	for _, v := range [...]uint64{uint64(a.Group), uint64(a.From), uint64(a.To), a.Term, a.Identity.Index, a.Identity.Term} {
		dst = binary.AppendUvarint(dst, v)
	}
	dst = binary.LittleEndian.AppendUint64(dst, a.Identity.StateHash)
	dst = binary.LittleEndian.AppendUint64(dst, a.Stream)
	dst = binary.AppendUvarint(dst, a.Try)
	dst = append(dst, byte(a.Status))
	switch a.Status {
	case Rejected:
		dst = append(dst, byte(a.Reason))
	case Accepting:
		dst = binary.AppendUvarint(dst, a.At.Next)
		dst = canon.AppendString(dst, a.At.After)
		dst = binary.LittleEndian.AppendUint64(dst, a.At.Sum)
		dst = binary.AppendUvarint(dst, a.Want)
	}
	return seal(dst, start)
}

// DecodeAck decodes exactly one ack. The position's key shares memory with b.
func DecodeAck(b []byte) (Ack, error) {
	r := open(b)
	if r.Byte() != ackTag {
		r.Fail(errKind)
	}
	var a Ack
	a.Group, a.From, a.To = raft.GroupID(r.Number()), raft.ReplicaID(r.Number()), raft.ReplicaID(r.Number())
	a.Term = r.Number()
	a.Identity = Identity{Index: r.Number(), Term: r.Number(), StateHash: r.Uint64(binary.LittleEndian)}
	a.Stream, a.Try = r.Uint64(binary.LittleEndian), r.Number()
	a.Status = Status(r.Byte())
	switch a.Status {
	case Rejected:
		a.Reason = Reason(r.Byte())
	case Accepting:
		a.At = Position{Next: r.Number(), After: byteString(&r, MaxKey), Sum: r.Uint64(binary.LittleEndian)}
		a.Want = r.Number()
	}
	if err := end(&r, a.check); err != nil {
		return Ack{}, fmt.Errorf("transfer: snapshot ack: %w", err)
	}
	return a, nil
}

// check returns an error if a field is not allowed for the ack's status, or too long.
func (a *Ack) check() error {
	ok := a.Group != 0 && a.From != 0 && a.To != 0 && a.Identity.Index != 0 && a.Try != 0 && a.At.Next <= maxNumber
	ok = ok && a.Status >= Accepting && a.Status <= Rejected
	if a.Status == Rejected {
		ok = ok && a.Reason >= StaleTerm && a.Reason <= InstallFailed
	} else {
		ok = ok && a.Reason == 0
	}
	if a.Status == Accepting {
		ok = ok && a.Want >= a.At.Next && (a.At.Next != 0 || len(a.At.After) == 0)
	} else {
		ok = ok && a.At.Next == 0 && len(a.At.After) == 0 && a.At.Sum == 0 && a.Want == 0
	}
	if !ok {
		return errField
	}
	if len(a.At.After) > MaxKey {
		return canon.ErrTooLarge
	}
	return nil
}

// IsAck reports whether an encoded message is an Ack rather than a Chunk.
func IsAck(b []byte) bool { return len(b) > 1 && b[1] == ackTag }

// seal appends the checksum of the message that starts at start.
func seal(dst []byte, start int) []byte {
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[start:], castagnoli))
}

// open checks the version and the checksum, and returns a reader at the tag.
func open(b []byte) (r canon.Reader) {
	if len(b) < 1+crc32.Size {
		r.Fail(canon.ErrShort)
		return r
	}
	if b[0] != codecVersion {
		r.Fail(fmt.Errorf("%w: %d, this version knows %d", errVersion, b[0], codecVersion))
		return r
	}
	body, sum := b[:len(b)-crc32.Size], b[len(b)-crc32.Size:]
	if crc32.Checksum(body, castagnoli) != binary.LittleEndian.Uint32(sum) {
		r.Fail(errChecksum)
		return r
	}
	return canon.NewReader(body[1:])
}

// byteString reads a byte string, and returns nil if it is empty.
func byteString(r *canon.Reader, maxLen uint64) []byte {
	if b := r.String(maxLen); len(b) > 0 {
		return b
	}
	return nil
}

// end returns an error if decoding failed, if bytes are left over, or if check fails.
func end(r *canon.Reader, check func() error) error {
	if err := r.Done(); err != nil {
		return err
	}
	return check()
}
