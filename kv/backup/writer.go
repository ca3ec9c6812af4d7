package backup

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"iter"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/keyspace"
)

const (
	magic = "HOLDFBAK"
	// version is the format that is written. Version 2 is the same without keyspaces and the IDs
	// of leases, and version 1 also lacks TTLs and users.
	version = 3
	// keyspacesVersion is the first format with keyspaces.
	keyspacesVersion = 3

	// blockSize is the size at which a block ends.
	blockSize = 256 << 10
	// BufferSize is a suitable buffer size for writing a backup.
	BufferSize = 4 * blockSize
	// maxPayload limits the payload of a record. It is large because a single pair can fill a
	// block.
	maxPayload = 64 << 20

	// recordHead is the size of the kind and length, and recordTail the size of the checksum.
	recordHead = 5
	recordTail = 4
)

// The kinds of records.
const (
	kindHeader = 1
	kindBlock  = 2
	kindEnd    = 3
)

// The flags of an entry with a TTL.
const (
	flagLeased  = 1
	flagTTLOnly = 2
	flagLeaseID = 4
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// KeyspaceBit is set in the Partition of the entries that are records of keyspaces. They therefore
// follow all keys, and cannot collide with them.
const KeyspaceBit = 1 << 63

// Entry is a key in a backup, or a record of a keyspace (keyspace.Exported).
type Entry struct {
	Partition uint64
	Key       []byte
	// Value is empty if the key was deleted.
	Value []byte
	// Version is 0 if the key was deleted since the parent of an incremental backup.
	Version uint64
	// TTL is how long the key has left, or 0 if it does not expire. Leased reports whether it
	// expires with a lease. Lease is the ID of that lease, or 0 if it was not recorded.
	TTL    time.Duration
	Leased bool
	Lease  uint64
	// ttlOnly marks an entry of an incremental backup that leaves the value to an earlier backup.
	ttlOnly bool
}

// Deleted reports whether the key was deleted since the parent.
func (e *Entry) Deleted() bool { return e.Version == 0 }

// InKeyspace reports whether the entry is a record of a keyspace.
func (e *Entry) InKeyspace() bool { return e.Partition&KeyspaceBit != 0 }

// Totals are at the end of a backup.
type Totals struct {
	// Bytes is the size before the last record.
	Bytes uint64
	// Keys counts the keys with a value, and Deleted the deleted keys, also those of keyspaces.
	Keys, Deleted uint64
	// Sum is xxhash64 of these bytes.
	Sum uint64
}

// count adds an entry. The leases and revisions of keyspaces do not count as keys.
func (t *Totals) count(e *Entry) {
	switch {
	case e.ttlOnly, e.InKeyspace() && !keyspace.IsKey(e.Key):
	case e.Deleted():
		t.Deleted++
	default:
		t.Keys++
	}
}

// endPayload is the size of Totals in a file.
const endPayload = 32

// Size returns the size of the whole file.
func (t *Totals) Size() uint64 { return t.Bytes + recordHead + endPayload + recordTail }

// Write writes a backup of entries, which are either all keys or the changes for an incremental
// backup. It stops at the first error that entries yields.
func Write(out io.Writer, h *Header, entries iter.Seq2[Entry, error]) (Totals, error) {
	return WriteBlocks(out, h, entries, blockSize)
}

// WriteBlocks is like Write, but ends a block of the file when its keys and values would exceed
// blockBytes, instead of 256 KiB.
func WriteBlocks(out io.Writer, h *Header, entries iter.Seq2[Entry, error], blockBytes int) (Totals, error) {
	w, err := newWriter(out, h)
	if err != nil {
		return Totals{}, err
	}
	w.blockBytes = blockBytes
	for e, err := range entries {
		if err == nil && e.TTL != 0 && !h.TTLs {
			err = errors.New("a key has a TTL, but the header says that the backup has none")
		}
		if err == nil {
			err = w.add(&e)
		}
		if err != nil {
			return Totals{}, err
		}
	}
	return w.end()
}

// writer writes a backup.
type writer struct {
	w      io.Writer
	crc    uint32
	sum    *xxhash.Digest
	totals Totals
	// blockBytes is the size at which a block ends.
	blockBytes int
	// block holds the pairs of partition that are not written yet.
	block     []byte
	partition uint64
	pairs     uint64
}

func newWriter(w io.Writer, h *Header) (*writer, error) {
	b := &writer{w: w, sum: xxhash.New(), blockBytes: blockSize}
	start := binary.LittleEndian.AppendUint32([]byte(magic), version)
	b.crc = crc32.Checksum(start, castagnoli)
	if err := b.write(start); err != nil {
		return nil, err
	}
	data, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}
	return b, b.record(kindHeader, data)
}

func (b *writer) write(data []byte) error {
	_, _ = b.sum.Write(data) // it never fails
	n, err := b.w.Write(data)
	b.totals.Bytes += uint64(n)
	return err
}

// record writes a record. Its checksum is chained to the checksum of the previous record.
func (b *writer) record(kind byte, parts ...[]byte) error {
	n := 0
	for _, p := range parts {
		n += len(p)
	}
	if n > maxPayload {
		return errors.New("a record is too large")
	}
	head := binary.LittleEndian.AppendUint32([]byte{kind}, uint32(n))
	for _, p := range append([][]byte{head}, parts...) {
		b.crc = crc32.Update(b.crc, castagnoli, p)
		if err := b.write(p); err != nil {
			return err
		}
	}
	return b.write(binary.LittleEndian.AppendUint32(nil, b.crc))
}

// add appends a key. Keys must be added in ascending order of partition and key.
func (b *writer) add(e *Entry) error {
	if b.pairs > 0 && (b.partition != e.Partition || len(b.block)+len(e.Key)+len(e.Value) > b.blockBytes) {
		if err := b.flush(); err != nil {
			return err
		}
	}
	b.partition = e.Partition
	b.pairs++
	if e.TTL > 0 {
		b.block = appendTTL(b.block, e)
	}
	b.block = binary.AppendUvarint(b.block, uint64(len(e.Key)))
	b.block = append(b.block, e.Key...)
	b.block = binary.AppendUvarint(b.block, e.Version)
	b.totals.count(e)
	if e.Deleted() || e.ttlOnly {
		return nil
	}
	b.block = binary.AppendUvarint(b.block, uint64(len(e.Value)))
	b.block = append(b.block, e.Value...)
	return nil
}

// appendTTL appends what precedes the key of an expiring entry. It begins with 0, which is not the
// length of any key.
func appendTTL(dst []byte, e *Entry) []byte {
	flags := byte(0)
	if e.Leased {
		flags |= flagLeased
	}
	if e.ttlOnly {
		flags |= flagTTLOnly
	}
	if e.Lease != 0 {
		flags |= flagLeaseID
	}
	dst = binary.AppendUvarint(append(dst, 0, flags), uint64((e.TTL-1)/time.Millisecond+1))
	if e.Lease != 0 {
		dst = binary.AppendUvarint(dst, e.Lease)
	}
	return dst
}

func (b *writer) flush() error {
	if b.pairs == 0 {
		return nil
	}
	head := binary.AppendUvarint(nil, b.partition)
	head = binary.AppendUvarint(head, b.pairs)
	err := b.record(kindBlock, head, b.block)
	b.block, b.pairs = b.block[:0], 0
	return err
}

// end writes the last record, without which a backup is incomplete.
func (b *writer) end() (Totals, error) {
	if err := b.flush(); err != nil {
		return Totals{}, err
	}
	t := b.totals
	t.Sum = b.sum.Sum64()
	data := make([]byte, 0, endPayload)
	for _, n := range []uint64{t.Bytes, t.Keys, t.Deleted, t.Sum} {
		data = binary.LittleEndian.AppendUint64(data, n)
	}
	return t, b.record(kindEnd, data)
}

func decodeTotals(b []byte) Totals {
	at := func(i int) uint64 { return binary.LittleEndian.Uint64(b[8*i:]) }
	return Totals{Bytes: at(0), Keys: at(1), Deleted: at(2), Sum: at(3)}
}
