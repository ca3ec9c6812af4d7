package machine

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/raft/canon"
)

// chunkVersion is the first byte of a chunk.
const chunkVersion = 1

// chunkFinal is the flag of the last chunk.
const chunkFinal byte = 1

// chunkHeader is the length of a chunk's header: version, flags, the number of pairs in the chunk
// (4 bytes), the number of pairs up to its end (8), and the running checksums before and after it
// (8 each). All numbers are big-endian.
const chunkHeader = 1 + 1 + 4 + 8 + 8 + 8

// tally is a number of pairs, which are the records of a Raft snapshot, and a running checksum over
// them in key order. It does not depend on how the pairs are divided into chunks.
type tally struct{ pairs, sum uint64 }

// add adds one pair, given its image key (see Export). It returns scratch for reuse.
func (t *tally) add(scratch, key, value []byte) []byte {
	scratch = binary.BigEndian.AppendUint64(scratch[:0], t.sum)
	scratch = canon.AppendString(scratch, key)
	scratch = binary.BigEndian.AppendUint64(scratch, xxhash.Sum64(value))
	t.pairs++
	t.sum = xxhash.Sum64(scratch)
	return scratch
}

// beginChunk appends the header of a chunk, which endChunk fills in.
func beginChunk(dst []byte) []byte {
	return append(dst, make([]byte, chunkHeader)...)
}

func endChunk(chunk []byte, before, after tally, final bool) {
	chunk[0] = chunkVersion
	if final {
		chunk[1] = chunkFinal
	}
	binary.BigEndian.PutUint32(chunk[2:], uint32(after.pairs-before.pairs))
	binary.BigEndian.PutUint64(chunk[6:], after.pairs)
	binary.BigEndian.PutUint64(chunk[14:], before.sum)
	binary.BigEndian.PutUint64(chunk[22:], after.sum)
}

// chunk is a decoded header with its encoded pairs.
type chunk struct {
	final         bool
	pairs         uint32
	before, after tally
	body          []byte
}

var (
	errChunkShort   = errors.New("the chunk ends early")
	errChunkVersion = errors.New("the chunk has an unknown format version: run the same version on all nodes")
)

func decodeChunk(b []byte) (chunk, error) {
	if len(b) == 0 {
		return chunk{}, errChunkShort
	}
	if b[0] != chunkVersion {
		return chunk{}, errChunkVersion
	}
	if len(b) < chunkHeader {
		return chunk{}, errChunkShort
	}
	if b[1]&^chunkFinal != 0 {
		return chunk{}, fmt.Errorf("the chunk has unknown flags %#02x", b[1])
	}
	c := chunk{
		final:  b[1] == chunkFinal,
		pairs:  binary.BigEndian.Uint32(b[2:]),
		before: tally{sum: binary.BigEndian.Uint64(b[14:])},
		after:  tally{pairs: binary.BigEndian.Uint64(b[6:]), sum: binary.BigEndian.Uint64(b[22:])},
		body:   b[chunkHeader:],
	}
	c.before.pairs = c.after.pairs - uint64(c.pairs)
	return c, nil
}
