package machine

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// An engine key consists of the group, one byte for the kind of record, and a suffix, called the
// rest, that depends on the kind (docs/internals/formats.md, "Engine keys"). Never reuse the number
// of a kind.
const (
	// The kinds below imageEnd make up an image. In image 1 they have imageBit set.
	kindFormat     byte = 0x00 // featureState
	kindMeta       byte = 0x01 // meta
	kindSession    byte = 0x02 // a session, by ID
	kindSaved      byte = 0x03 // a separate saved result, by session and sequence number
	kindVersions   byte = 0x04 // versionState
	kindPrepared   byte = 0x05 // a prepared transaction, by the index of its CmdPrepare
	kindDecision   byte = 0x06 // a decision record, by the index of its CmdCommit
	kindLease      byte = 0x07 // a lease, by ID; the record without an ID holds the lease time
	kindAttachment byte = 0x08 // an expiry, by trigger and key
	kindExpiry     byte = 0x09 // the newest expiry of a key, by key
	kindData       byte = 0x10 // the version and value of a user's key
	kindKeyspace   byte = 0x20 // the records of package keyspace
	imageEnd       byte = 0x40

	// These records belong to the replica, and are outside both images.
	kindOwner   byte = 0x70 // ownerRecord
	kindStage   byte = 0x71 // stageRecord
	kindJournal byte = 0x72 // an Effect, by index; the record without an index is the journalHead

	imageBit byte = 0x80
)

const (
	// prefixLen is the length of the group at the start of an engine key.
	prefixLen = 8
	// kindLen is the length of an engine key up to and including the kind.
	kindLen = prefixLen + 1
)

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

// other returns the layout of the group's other image.
func (l layout) other() layout { return layout{l.group, l.image ^ imageBit} }

// bounds returns the range [lo, hi) of the image's engine keys.
func (l layout) bounds() (lo, hi []byte) { return l.key(nil, 0), l.key(nil, imageEnd) }

// outside returns the engine key of a record that is outside both images.
func (l layout) outside(kind byte) []byte { return layout{group: l.group}.key(nil, kind) }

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

// indexed appends the engine key of a record that is identified by a log index.
func (l layout) indexed(dst []byte, kind byte, index uint64) []byte {
	return binary.BigEndian.AppendUint64(l.key(dst, kind), index)
}

func (l layout) attachment(dst []byte, to trigger, key []byte) []byte {
	return append(binary.BigEndian.AppendUint64(l.key(dst, kindAttachment), uint64(to)), key...)
}

func (l layout) expiry(dst, key []byte) []byte {
	return append(l.key(dst, kindExpiry), key...)
}

// savedBounds returns the range [lo, hi) of the engine keys of a session's separate results.
func (l layout) savedBounds(id uint64) (lo, hi []byte) {
	return l.saved(nil, id, 0), append(l.saved(nil, id, math.MaxUint64), 0xff)
}

func (l layout) data(dst, key []byte) []byte {
	return append(l.key(dst, kindData), key...)
}

// prefixEnd returns the lowest engine key after all of the user's keys with the prefix.
func (l layout) prefixEnd(prefix []byte) []byte {
	for n := len(prefix); n > 0; n-- {
		if prefix[n-1] != 0xff {
			end := l.data(nil, prefix[:n])
			end[len(end)-1]++
			return end
		}
	}
	return l.key(nil, kindData+1)
}

// Span returns the range [lo, hi) of all engine keys of a group.
func Span(group raft.GroupID) (lo, hi []byte) {
	lo = binary.BigEndian.AppendUint64(nil, uint64(group))
	hi = binary.BigEndian.AppendUint64(nil, uint64(group)+1)
	return lo, hi
}

// meta is the machine's position in the log: the applied index and term, and the state hash and log
// time at that index. Its record is written in the same batch as the effects of the entries
// (MACH-2).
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
