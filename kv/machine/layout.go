package machine

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// The byte after the group in each engine key. Never reuse a number. The kinds of an image are
// below imageEnd; in image 1 they have imageBit.
const (
	kindFormat  byte = 0x00
	kindMeta    byte = 0x01
	kindSession byte = 0x02
	kindSaved   byte = 0x03
	kindRestore byte = 0x04
	// Both have the index of an entry: of a promise, and of a commit.
	kindPromise  byte = 0x05
	kindDecision byte = 0x06
	// kindLease is the lease time without an id, else a lease.
	kindLease    byte = 0x07
	kindAttached byte = 0x08
	// kindExpiry finds the newest record of kindAttached by its key.
	kindExpiry byte = 0x09
	kindData   byte = 0x10
	imageEnd   byte = 0x40

	// Records of the group, outside both images.
	kindLive  byte = 0x70
	kindStage byte = 0x71

	imageBit byte = 0x80
)

// prefixLen is the length of an engine key before its kind: the group.
const prefixLen = 8

// layout builds the engine keys of one image of a group.
type layout struct {
	group raft.GroupID
	// image is 0 or imageBit.
	image byte
}

func (l layout) key(dst []byte, kind byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(l.group))
	return append(dst, kind|l.image)
}

// other is the layout of the group's other image.
func (l layout) other() layout { return layout{l.group, l.image ^ imageBit} }

// bounds are the bounds [lo, hi) of the image.
func (l layout) bounds() (lo, hi []byte) { return l.key(nil, 0), l.key(nil, imageEnd) }

// own returns the key of a record of the group that belongs to no image.
func (l layout) own(kind byte) []byte { return layout{group: l.group}.key(nil, kind) }

func (l layout) session(dst []byte, id uint64) []byte {
	return binary.BigEndian.AppendUint64(l.key(dst, kindSession), id)
}

func (l layout) saved(dst []byte, id, seq uint64) []byte {
	dst = binary.BigEndian.AppendUint64(l.key(dst, kindSaved), id)
	return binary.BigEndian.AppendUint64(dst, seq)
}

func (l layout) lease(dst []byte, id uint64) []byte {
	return binary.BigEndian.AppendUint64(l.key(dst, kindLease), id)
}

// indexed is for a record of the entry at index.
func (l layout) indexed(dst []byte, kind byte, index uint64) []byte {
	return binary.BigEndian.AppendUint64(l.key(dst, kind), index)
}

// attached is for a key that ends with owner, a lease, or a lease time.
func (l layout) attached(dst []byte, owner uint64, key []byte) []byte {
	return append(binary.BigEndian.AppendUint64(l.key(dst, kindAttached), owner), key...)
}

func (l layout) expiry(dst, key []byte) []byte {
	return append(l.key(dst, kindExpiry), key...)
}

// savedBounds are the bounds [lo, hi) of a session's saved results.
func (l layout) savedBounds(id uint64) (lo, hi []byte) {
	return l.saved(nil, id, 0), append(l.saved(nil, id, math.MaxUint64), 0xff)
}

func (l layout) data(dst, key []byte) []byte {
	return append(l.key(dst, kindData), key...)
}

// Span returns the bounds [lo, hi) of everything that a group has in an engine.
func Span(group raft.GroupID) (lo, hi []byte) {
	lo = binary.BigEndian.AppendUint64(nil, uint64(group))
	hi = binary.BigEndian.AppendUint64(nil, uint64(group)+1)
	return lo, hi
}

// meta is the machine's position, one engine record that is written in the batch of the writes it
// describes (MACH-2).
type meta struct {
	index, term uint64
	hash        uint64
	logTime     int64
}

func (m *meta) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, m.index)
	dst = binary.BigEndian.AppendUint64(dst, m.term)
	dst = binary.BigEndian.AppendUint64(dst, m.hash)
	return binary.BigEndian.AppendUint64(dst, uint64(m.logTime))
}

func decodeMeta(b []byte) (meta, error) {
	r := canon.NewReader(b)
	m := meta{index: r.Uint64(binary.BigEndian), term: r.Uint64(binary.BigEndian), hash: r.Uint64(binary.BigEndian), logTime: int64(r.Uint64(binary.BigEndian))}
	return m, r.Done()
}

// decodeValue splits a data record into the key's version and its value, which shares memory with
// the record.
func decodeValue(record []byte) (version uint64, value []byte, err error) {
	version, n := binary.Uvarint(record)
	if n <= 0 || version == 0 {
		return 0, nil, fmt.Errorf("the record of %d bytes does not start with a version", len(record))
	}
	return version, record[n:], nil
}
