package wal

import (
	"bytes"
	"fmt"
)

// cursor is the position of a scan in the sequence of frames.
type cursor struct {
	number uint64 // of the next frame
	chain  uint32 // checksum of the one before, 0 for none
}

// damage describes what is wrong at an offset of a segment.
type damage struct {
	offset int64
	reason string
}

// scanned is what scanFrames found in a segment.
type scanned struct {
	last  int64 // offset of the last valid frame, 0 if none
	end   int64 // where the valid frames end
	dirty int64 // end of the last nonzero byte after end, or end if there is none
	// damage is set if a damaged frame is followed by other frames, which a torn write cannot
	// cause.
	damage *damage
}

// torn is how many bytes follow the valid frames.
func (s *scanned) torn() int64 { return s.dirty - s.end }

// scanFrames walks the frames of a segment, whose whole content is data, and calls visit for each
// valid one in order with its payload. visit may reject a frame by returning a reason.
func scanFrames(data []byte, at place, c *cursor, visit func(offset int64, h frameHeader, payload []byte) string) scanned {
	s := scanned{end: segmentHdrSize}
	for {
		off := s.end
		h, payload, state, reason := frameAt(data, at, off, c)
		if state == frameBad {
			s.damage = &damage{off, reason}
			return s
		}
		if state != frameGood {
			last := lastNonZero(data)
			s.dirty = max(last, off)
			s.damage = findLater(data, last, at, off, h, state == frameIncomplete)
			return s
		}
		if reason := visit(off, h, payload); reason != "" {
			s.damage = &damage{off, reason}
			return s
		}
		c.number, c.chain = h.number+1, h.sum
		s.last, s.end = off, off+frameSize(int64(h.length))
	}
}

type frameState int

const (
	frameGood       frameState = iota
	frameAbsent                // there is no valid header
	frameIncomplete            // a valid header without its payload: an interrupted write, or damage
	frameBad                   // a valid frame that cannot be here
)

// frameAt decodes the frame at the offset.
func frameAt(data []byte, at place, off int64, c *cursor) (h frameHeader, payload []byte, state frameState, reason string) {
	if off >= int64(len(data)) {
		return h, nil, frameAbsent, ""
	}
	h, ok := decodeFrameHeader(data[off:], at, off)
	if !ok {
		return h, nil, frameAbsent, ""
	}
	switch {
	case h.number != c.number:
		return h, nil, frameBad, fmt.Sprintf("frame %d is where frame %d belongs", h.number, c.number)
	case h.prev != c.chain:
		return h, nil, frameBad, fmt.Sprintf("frame %d does not continue the frame before it", h.number)
	case h.kind < frameBatch || h.kind > lastKind:
		return h, nil, frameBad, fmt.Sprintf("frame %d is of unknown kind %d", h.number, h.kind)
	case h.length > maxPayload:
		return h, nil, frameBad, fmt.Sprintf("frame %d has an impossible length of %d bytes", h.number, h.length)
	}
	end := off + frameSize(int64(h.length))
	if end > int64(len(data)) || checksum(data[off+frameHdrSize:end]) != h.payload {
		return h, nil, frameIncomplete, ""
	}
	start := off + frameHdrSize
	return h, data[start : start+int64(h.length)], frameGood, ""
}

// findLater distinguishes damage from an interrupted write. The frame at off is not valid; if
// it was the one being written when the node stopped, then nothing was ever written
// after it. A valid frame header after it, or any byte after its known end, shows that
// it had been complete. last is lastNonZero of the data.
func findLater(data []byte, last int64, at place, off int64, h frameHeader, headerValid bool) *damage {
	from := off + frameAlign
	if headerValid {
		from = off + frameSize(int64(h.length))
	}
	for p := from; p < last && p+frameHdrSize <= int64(len(data)); p += frameAlign {
		if later, ok := decodeFrameHeader(data[p:], at, p); ok {
			return &damage{off, fmt.Sprintf("a frame is damaged, since frame %d follows at offset %d", later.number, p)}
		}
	}
	if headerValid && last > from {
		return &damage{off, fmt.Sprintf("frame %d is damaged, since data follows it up to offset %d", h.number, last)}
	}
	return nil
}

// zeros is used to skip quickly over the zeros that follow the frames of a segment.
var zeros [512]byte

// lastNonZero returns the offset after the last nonzero byte.
func lastNonZero(data []byte) int64 {
	n := len(data)
	for n >= len(zeros) && bytes.Equal(data[n-len(zeros):n], zeros[:]) {
		n -= len(zeros)
	}
	for n > 0 && data[n-1] == 0 {
		n--
	}
	return int64(n)
}
