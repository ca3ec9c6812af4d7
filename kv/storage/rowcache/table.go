package rowcache

import "math/bits"

const (
	refBytes    = 8
	bucketBytes = 8 * refBytes
	// The table gets another bucket for every bucketRows rows. A bucket that is about to be split
	// has twice as many on average, and hardly ever overflows.
	bucketRows = 1.5
)

// A reference is the tag in the high bits, followed by the position of the row in units of align,
// plus one. 0 refers to nothing.
const (
	positionBits = 48
	tagMask      = 1<<(64-positionBits) - 1
)

func putRef(ref []byte, tag, position uint64) {
	le.PutUint64(ref, tag<<positionBits|(position/align+1)&(1<<positionBits-1))
}

// bucket returns the bucket of a hash. The table uses linear hashing: the low bits of the hash,
// after the tag, select a bucket, and one bit less counts if that bucket does not exist yet.
func (s *shard) bucket(hash uint64) []byte {
	mask := uint64(1)<<bits.Len64(s.buckets-1) - 1
	n := hash >> (64 - positionBits) & mask
	if n >= s.buckets {
		n &= mask >> 1
	}
	return s.table[n*bucketBytes:][:bucketBytes]
}

// grow counts a row that has taken new space in the ring, and adds a bucket when one is due. The
// bucket takes over half of the references of a single older bucket, so no call takes long.
func (s *shard) grow() {
	s.added++
	if float64(s.added) <= bucketRows*float64(s.buckets) || s.buckets == uint64(len(s.table)/bucketBytes) {
		return
	}
	older := s.buckets - 1<<(bits.Len64(s.buckets)-1)
	from, to := s.table[older*bucketBytes:][:bucketBytes], s.table[s.buckets*bucketBytes:][:bucketBytes]
	s.buckets++
	for i := 0; i < bucketBytes; i += refBytes {
		ref := from[i:][:refBytes]
		position, ok := s.at(le.Uint64(ref))
		if !ok {
			continue
		}
		if r := s.row(position); &s.bucket(hashKey(r.view(), r.key()))[0] == &to[0] {
			copy(to[i:], ref)
			clear(ref)
		}
	}
}
