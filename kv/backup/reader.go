package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"time"

	"github.com/cespare/xxhash/v2"
)

// ErrNotBackup means that the data does not start like a backup.
var ErrNotBackup = errors.New("this is not a Holdfast backup")

// DamageError describes where and how a backup is corrupt or truncated.
type DamageError struct {
	// Offset is the first byte of the damaged part.
	Offset uint64
	What   string
}

func (e *DamageError) Error() string { return fmt.Sprintf("%s at byte %d", e.What, e.Offset) }

// reader reads a backup. It returns entries before the whole backup is known to be intact, which
// only io.EOF confirms.
type reader struct {
	header *Header
	// name, if set, is the file name to use in errors.
	name string

	r *bufio.Reader
	// at is where the current record begins.
	at     uint64
	crc    uint32
	sum    *xxhash.Digest
	totals Totals // so far
	// block holds the next pairs of partition.
	block     []byte
	pairs     uint64
	partition uint64
	last      []byte
	err       error
}

func newReader(from io.Reader) (*reader, error) {
	r := &reader{r: bufio.NewReader(from), sum: xxhash.New()}
	start := make([]byte, len(magic)+4)
	n, err := io.ReadFull(r.r, start)
	switch {
	case err != nil && !cutOff(err):
		return nil, err
	case n == 0:
		return nil, fmt.Errorf("%w: it is empty", ErrNotBackup)
	case !bytes.HasPrefix([]byte(magic), start[:min(n, len(magic))]):
		return nil, ErrNotBackup
	case err != nil:
		return nil, &DamageError{0, "it is cut off"}
	}
	v := binary.LittleEndian.Uint32(start[len(magic):])
	if v == 0 || v > version {
		return nil, fmt.Errorf("the backup has version %d of the format, and this program knows versions up to %d: use a newer program", v, version)
	}
	r.crc = crc32.Checksum(start, castagnoli)
	r.passed(start)
	kind, data, err := r.record()
	if err != nil {
		return nil, err
	}
	if kind != kindHeader {
		return nil, r.damaged("no header")
	}
	if r.header, err = decodeHeader(data); err != nil {
		return nil, r.damaged("an invalid header (" + err.Error() + ")")
	}
	r.header.PredatesKeyspaces = v < keyspacesVersion
	return r, nil
}

func cutOff(err error) bool { return err == io.EOF || err == io.ErrUnexpectedEOF }

func (r *reader) damaged(what string) error { return &DamageError{r.at, what} }

// passed counts bytes that were read.
func (r *reader) passed(data []byte) {
	_, _ = r.sum.Write(data) // it never fails
	r.totals.Bytes += uint64(len(data))
}

// record reads the next record and checks it.
func (r *reader) record() (kind byte, data []byte, err error) {
	r.at = r.totals.Bytes
	broken := func(err error) error {
		if cutOff(err) {
			return r.damaged("it is cut off: the record is incomplete")
		}
		return err
	}
	head := make([]byte, recordHead)
	if _, err := io.ReadFull(r.r, head); err != nil {
		return 0, nil, broken(err)
	}
	n := binary.LittleEndian.Uint32(head[1:])
	if n > maxPayload {
		return 0, nil, r.damaged("a record with an impossible length")
	}
	payload, err := r.read(int(n) + recordTail)
	if err != nil {
		return 0, nil, broken(err)
	}
	data, tail := payload[:n:n], payload[n:]
	crc := crc32.Update(crc32.Update(r.crc, castagnoli, head), castagnoli, data)
	if crc != binary.LittleEndian.Uint32(tail) {
		return 0, nil, r.damaged("a record with a wrong checksum")
	}
	r.crc = crc
	if head[0] != kindEnd {
		r.passed(head)
		r.passed(payload)
	}
	return head[0], data, nil
}

// read returns the next n bytes. n may be corrupt, so the buffer grows only as data is actually
// read.
func (r *reader) read(n int) ([]byte, error) {
	var data []byte
	for len(data) < n {
		at := len(data)
		data = append(data, make([]byte, min(n-at, max(at, 2*blockSize)))...)
		if _, err := io.ReadFull(r.r, data[at:]); err != nil {
			return nil, err
		}
	}
	return data, nil
}

// next returns the next key, or io.EOF at the end of an intact backup. Returned entries remain
// valid.
func (r *reader) next() (Entry, error) {
	for r.err == nil && r.pairs == 0 {
		r.err = r.nextBlock()
	}
	if r.err != nil {
		return Entry{}, r.named(r.err)
	}
	r.pairs--
	e, err := r.entry()
	if err == nil && r.pairs == 0 && len(r.block) > 0 {
		err = r.damaged("a block with too many bytes")
	}
	r.err = err
	return e, r.named(err)
}

func (r *reader) named(err error) error {
	if err == nil || err == io.EOF || r.name == "" {
		return err
	}
	return fmt.Errorf("%s: %w", r.name, err)
}

// nextBlock reads the next block, or the end record.
func (r *reader) nextBlock() error {
	kind, data, err := r.record()
	switch {
	case err != nil:
		return err
	case kind == kindEnd:
		return r.end(data)
	case kind != kindBlock:
		return r.damaged("an unknown record")
	}
	partition, n := binary.Uvarint(data)
	pairs, m := binary.Uvarint(data[max(n, 0):])
	if n <= 0 || m <= 0 || pairs == 0 || r.header.Part(partition) == nil || partition < r.partition {
		return r.damaged("an impossible block")
	}
	if partition != r.partition {
		r.last = nil
	}
	r.partition, r.pairs, r.block = partition, pairs, data[n+m:]
	return nil
}

// end checks the last record and that nothing follows.
func (r *reader) end(data []byte) error {
	want := r.totals
	want.Sum = r.sum.Sum64()
	if len(data) != endPayload || decodeTotals(data) != want {
		return r.damaged("totals that do not match")
	}
	r.at += recordHead + endPayload + recordTail
	if _, err := r.r.ReadByte(); err != io.EOF {
		return cmp.Or(err, r.damaged("unexpected data after the end record"))
	}
	return io.EOF
}

func (r *reader) entry() (Entry, error) {
	e := Entry{Partition: r.partition}
	if len(r.block) > 0 && r.block[0] == 0 && !r.ttl(&e) {
		return Entry{}, r.damaged("a block with an impossible TTL")
	}
	var ok bool
	if e.Key, ok = r.text(); ok {
		e.Version, ok = r.number()
	}
	valued := !e.Deleted() && !e.ttlOnly
	if ok && valued {
		e.Value, ok = r.text()
	}
	if !ok || len(e.Key) == 0 || !valued && r.header.Full() || e.Deleted() && e.TTL != 0 || bytes.Compare(e.Key, r.last) <= 0 {
		return Entry{}, r.damaged("a block with an impossible key")
	}
	r.last = e.Key
	r.totals.count(&e)
	return e, nil
}

// ttl reads what appendTTL wrote, and reports whether it is valid.
func (r *reader) ttl(e *Entry) bool {
	if !r.header.TTLs || len(r.block) < 2 {
		return false
	}
	flags := r.block[1]
	r.block = r.block[2:]
	millis, ok := r.number()
	e.TTL, e.Leased, e.ttlOnly = time.Duration(millis)*time.Millisecond, flags&flagLeased != 0, flags&flagTTLOnly != 0
	if ok && flags&flagLeaseID != 0 {
		e.Lease, ok = r.number()
	}
	return ok && millis > 0 && millis <= uint64(math.MaxInt64/time.Millisecond) && flags <= flagLeased|flagTTLOnly|flagLeaseID
}

func (r *reader) number() (uint64, bool) {
	x, n := binary.Uvarint(r.block)
	r.block = r.block[max(n, 0):]
	return x, n > 0
}

func (r *reader) text() ([]byte, bool) {
	size, n := binary.Uvarint(r.block)
	if n <= 0 || size > uint64(len(r.block)-n) {
		return nil, false
	}
	end := n + int(size)
	text := r.block[n:end:end]
	r.block = r.block[end:]
	return text, true
}
