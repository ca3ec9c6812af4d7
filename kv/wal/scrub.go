package wal

import (
	"bufio"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"

	"github.com/holdfastdb/holdfast/kv/env"
)

// scrubBuffer is the size of Scrub's reads.
const scrubBuffer = 256 << 10

// Scrub verifies all frames that are durable when it is called, and returns a *CorruptError if one
// of them is damaged or missing. That does not stop the log. It reads through files, which must
// show the same files as Options.FS, and may run concurrently with everything else.
func (l *Log) Scrub(files env.FS) error {
	last := l.Durable()
	// next is zero at the oldest segment, whose header says where the frames begin.
	var next cursor
	for n, _ := l.Segments(); next.number <= last; n++ {
		path := files.PathJoin(l.options.Dir, segmentName(n))
		err := scrubSegment(files, path, &next, last)
		switch oldest, _ := l.Segments(); {
		case n < oldest: // Prune has deleted the segment meanwhile.
			n = oldest - 1
			next = cursor{}
		case err != nil:
			return err
		}
	}
	return nil
}

// scrubSegment verifies the frames of a segment from next to at most last, and advances next.
func scrubSegment(files env.FS, path string, next *cursor, last uint64) error {
	f, err := files.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return &CorruptError{path, 0, fmt.Sprintf("the segment is missing, or frame %d before it is damaged", next.number)}
	}
	if err != nil {
		return fmt.Errorf("wal: open %s: %w", path, err)
	}
	defer f.Close()
	r := bufio.NewReaderSize(io.NewSectionReader(f, 0, math.MaxInt64), scrubBuffer)
	// A file that ends early fails the checks below, so only other errors matter here.
	readError := func(err error) bool { return err != nil && !errors.Is(err, io.EOF) }

	b, err := r.Peek(segmentHdrSize)
	if readError(err) {
		return failed("read", path, 0, err)
	}
	segment, ok := decodeSegmentHeader(b)
	if !ok {
		return &CorruptError{path, 0, "the header of the segment is damaged"}
	}
	first := cursor{segment.frame, segment.chain}
	if next.number != 0 && *next != first {
		return &CorruptError{path, 0, fmt.Sprintf("frame %d in the segment before is damaged", next.number)}
	}
	*next = first
	_, _ = r.Discard(segmentHdrSize) // Peek has buffered these bytes.

	at := segment.place()
	sum := crc32.New(crcTable)
	buf := make([]byte, 32<<10)
	for offset := int64(segmentHdrSize); next.number <= last; {
		b, err := r.Peek(frameHdrSize)
		if readError(err) {
			return failed("read", path, offset, err)
		}
		h, ok := decodeFrameHeader(b, at, offset)
		if !ok {
			return nil // If the segment does not end here, the next one does not continue it.
		}
		_, _ = r.Discard(frameHdrSize)
		size := frameSize(int64(h.length))
		sum.Reset()
		if _, err := io.CopyBuffer(sum, io.LimitReader(r, size-frameHdrSize), buf); err != nil {
			return failed("read", path, offset, err)
		}
		if sum.Sum32() != h.payload || *next != (cursor{h.number, h.prev}) {
			return &CorruptError{path, offset, fmt.Sprintf("frame %d is damaged", next.number)}
		}
		*next = cursor{h.number + 1, h.sum}
		offset += size
	}
	return nil
}
