package core

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math/bits"
)

// A token consists of the version (1) and, as varints, the number of partitions, the cluster ID,
// the number of parts, and the position of each part, which is 0 if its state must be read again.
// It ends with the CRC-32 (IEEE, big endian) of all these and of the watched keys.
const tokenVersion = 1

// ResetToken returns a token for a watch that was stopped before it had any position. A watch of
// the same keys that continues from it begins with EventReset in every partition.
func ResetToken(spec WatchSpec) []byte {
	w := NewWatcher(spec)
	w.layout = &table{}
	return w.token()
}

func (w *Watcher) token() []byte {
	b := append(make([]byte, 0, 32+5*len(w.parts)), tokenVersion)
	b = binary.AppendUvarint(b, uint64(w.layout.partitions))
	b = binary.AppendUvarint(b, w.layout.cluster)
	b = binary.AppendUvarint(b, uint64(len(w.parts)))
	for _, m := range w.marks {
		b = binary.AppendUvarint(b, m.after)
	}
	return binary.BigEndian.AppendUint32(b, w.checksum(b))
}

// checksum covers a token's positions and the watched keys.
func (w *Watcher) checksum(b []byte) uint32 { return w.sum.after(crc32.ChecksumIEEE(b)) }

// keysSum extends a CRC-32 with the watched keys without reading them again. A CRC is linear: each
// bit of the input sum has a fixed effect on the result, and these effects combine by exclusive or.
type keysSum struct {
	zero uint32
	bits [32]uint32
}

func sumKeys(spec *WatchSpec) (s keysSum) {
	var all []byte
	for _, key := range append([][]byte{spec.Prefix}, spec.Keys...) {
		all = append(binary.AppendUvarint(all, uint64(len(key))), key...)
	}
	s.zero = crc32.Update(0, crc32.IEEETable, all)
	for i := range s.bits {
		s.bits[i] = crc32.Update(1<<i, crc32.IEEETable, all) ^ s.zero
	}
	return s
}

func (s *keysSum) after(sum uint32) uint32 {
	result := s.zero
	for ; sum != 0; sum &= sum - 1 {
		result ^= s.bits[bits.TrailingZeros32(sum)]
	}
	return result
}

var errToken = errors.New("the token is damaged, or belongs to a watch of other keys")

// resume continues from the token.
func (w *Watcher) resume() error {
	b := w.spec.Token
	n := len(b) - 4
	if n < 1 || w.checksum(b[:n]) != binary.BigEndian.Uint32(b[n:]) {
		return errToken
	}
	if b[0] != tokenVersion {
		return fmt.Errorf("the token has version %d, but this client supports version %d: start without it", b[0], tokenVersion)
	}
	b = b[1:n]
	number := func() uint64 {
		v, n := binary.Uvarint(b)
		b = b[max(n, 0):]
		return v
	}
	partitions, cluster, parts := number(), number(), number()
	same := partitions == uint64(w.layout.partitions) && cluster == w.layout.cluster && parts == uint64(len(w.parts))
	for _, p := range w.parts {
		p.fromNow, p.after = false, 0 // a token from another cluster leads to a reset
		if same {
			p.after = number()
		}
		p.setMark()
	}
	if !w.spec.Progress {
		w.reported = w.spec.Token
	}
	return nil
}
