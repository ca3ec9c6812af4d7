package rowcache

import (
	"bytes"
	"encoding/binary"
)

// A row in the ring: the id of its view, its version, the length of its key, the length of its
// value and the capacity for the value, then key and value. Rows begin at multiples of align.
type row []byte

const (
	align     = 8
	headBytes = 32
)

var le = binary.LittleEndian

func rowSize(key, value []byte) int { return headBytes + len(key) + len(value) }

func (r row) view() uint64    { return le.Uint64(r) }
func (r row) version() uint64 { return le.Uint64(r[8:]) }
func (r row) keyLen() int     { return int(le.Uint32(r[16:])) }
func (r row) valueLen() int   { return int(le.Uint32(r[20:])) }
func (r row) room() int       { return int(le.Uint32(r[24:])) }
func (r row) key() []byte     { return r[headBytes:][:r.keyLen()] }
func (r row) value() []byte   { return r[headBytes+r.keyLen():][:r.valueLen()] }

func (r row) overwrite(version uint64, value []byte) {
	le.PutUint64(r[8:], version)
	le.PutUint32(r[20:], uint32(len(value)))
	copy(r[headBytes+r.keyLen():], value)
}

// row returns the row at a position that has not been overwritten.
func (s *shard) row(position uint64) row { return s.ring[position%uint64(len(s.ring)):] }

// at returns the position that a reference points to, or false if the reference is empty, or if the
// row there was overwritten.
func (s *shard) at(ref uint64) (uint64, bool) {
	ref &= 1<<positionBits - 1
	position := (ref - 1) * align
	return position, ref != 0 && position < s.head && s.head-position <= uint64(len(s.ring))
}

// find returns the row of a key and the reference to it in its bucket, nil if there is none.
func (s *shard) find(bucket []byte, tag, view uint64, key []byte) ([]byte, row) {
	for i := 0; i < len(bucket); i += refBytes {
		ref := le.Uint64(bucket[i:])
		if ref>>positionBits != tag {
			continue
		}
		position, ok := s.at(ref)
		if !ok {
			continue
		}
		r := s.row(position)
		if r.view() == view && r.keyLen() == len(key) && bytes.Equal(r.key(), key) {
			return bucket[i:][:refBytes], r
		}
	}
	return nil, nil
}

// oldest returns an unused reference of a bucket, or else the reference to its oldest row.
func (s *shard) oldest(bucket []byte) []byte {
	oldest, least := bucket[:refBytes], ^uint64(0)
	for i := 0; i < len(bucket); i += refBytes {
		position, ok := s.at(le.Uint64(bucket[i:]))
		if !ok {
			return bucket[i:][:refBytes]
		}
		if position < least {
			oldest, least = bucket[i:][:refBytes], position
		}
	}
	return oldest
}

// add writes a row and returns its position. appended is false if it took the place of a deleted
// row. Otherwise it overwrites the oldest rows. Rows do not wrap around the end of the ring.
func (s *shard) add(view uint64, key []byte, version uint64, value []byte) (position uint64, appended bool) {
	class, space := sizeClass(rowSize(key, value))
	position, reused := s.reuse(class)
	if !reused {
		if rest := uint64(len(s.ring)) - s.head%uint64(len(s.ring)); rest < uint64(space) {
			s.head += rest
		}
		position = s.head
		s.head += uint64(space)
	}
	r := s.row(position)[:space]
	le.PutUint64(r, view)
	le.PutUint32(r[16:], uint32(len(key)))
	le.PutUint32(r[24:], uint32(space-headBytes-len(key)))
	copy(r[headBytes:], key)
	r.overwrite(version, value)
	return position, !reused
}
