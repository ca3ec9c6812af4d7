package wal

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/kv/env"
)

const (
	segmentPrefix = "wal-"
	segmentSuffix = ".log"

	// growBytes is how far ahead of the frames a segment is filled with zeros that
	// are already synced: a sync within it changes no metadata. Filling in steps keeps every
	// single sync short.
	growBytes = 4 << 20
)

func segmentName(number uint64) string {
	return fmt.Sprintf("%s%016x%s", segmentPrefix, number, segmentSuffix)
}

// parseSegmentName reports whether name is one that segmentName gives.
func parseSegmentName(name string) (uint64, bool) {
	hex, ok := strings.CutPrefix(name, segmentPrefix)
	hex, ok2 := strings.CutSuffix(hex, segmentSuffix)
	n, err := strconv.ParseUint(hex, 16, 64)
	return n, ok && ok2 && err == nil && segmentName(n) == name
}

// list returns the numbers of the segments in dir, ascending, and the note, the newest if there are
// several.
func list(fs env.FS, dir string) (segments []uint64, noted note, err error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, note{}, fmt.Errorf("wal: list %s: %w", dir, err)
	}
	for _, name := range names {
		if n, ok := parseSegmentName(name); ok {
			segments = append(segments, n)
		} else if n := parseNote(name); n.segment > noted.segment {
			noted = n
		}
	}
	slices.Sort(segments)
	return segments, noted, nil
}

// readSegment reads a whole segment, into buf if it is large enough.
func readSegment(fs env.FS, path string, buf []byte) ([]byte, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, fmt.Errorf("wal: open %s: %w", path, err)
	}
	defer f.Close()
	info, err := fs.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("wal: stat %s: %w", path, err)
	}
	buf = slices.Grow(buf[:0], int(info.Size()))[:info.Size()]
	if n, err := f.ReadAt(buf, 0); n < len(buf) {
		return nil, fmt.Errorf("wal: read %s at offset %d: %w", path, n, err)
	}
	return buf, nil
}

// segment is the segment that frames are appended to.
type segment struct {
	file   env.File
	path   string
	number uint64
	at     place
	begin  int64 // where its first frame that is not a checkpoint starts
	end    int64 // of the frames
	zeroed int64 // the file is zero from end to here, and ends here
	zeros  []byte
}

// createSegment makes the file durable before any frame goes into it (WAL-1). It overwrites a file
// that an interrupted attempt left behind.
func createSegment(o *Options, h *segmentHeader) (*segment, error) {
	path := o.FS.PathJoin(o.Dir, segmentName(h.number))
	f, err := o.FS.OpenReadWrite(path)
	if err != nil {
		return nil, failed("create", path, 0, err)
	}
	s := &segment{file: f, path: path, number: h.number, at: h.place(), begin: segmentHdrSize, end: segmentHdrSize}
	first := make([]byte, min(o.SegmentBytes, growBytes))
	s.zeroed = int64(len(first))
	copy(first, h.encode())
	if err := writeAt(f, first, 0); err != nil {
		return nil, closing(f, failed("write", path, 0, err))
	}
	if err := f.Sync(); err != nil {
		return nil, closing(f, failed("sync", path, 0, err))
	}
	if err := o.syncDir(); err != nil {
		return nil, closing(f, err)
	}
	return s, nil
}

// zero writes zeros from one offset to another.
func (s *segment) zero(from, to int64) error {
	if len(s.zeros) == 0 && from < to {
		s.zeros = make([]byte, min(to-from, growBytes/8))
	}
	for from < to {
		n := min(to-from, int64(len(s.zeros)))
		if err := writeAt(s.file, s.zeros[:n], from); err != nil {
			return failed("write", s.path, from, err)
		}
		from += n
	}
	return nil
}

// writeAt writes all of b. It does not rely on a file to report a short write.
func writeAt(f env.File, b []byte, offset int64) error {
	n, err := f.WriteAt(b, offset)
	if err == nil && n < len(b) {
		err = io.ErrShortWrite
	}
	return err
}

func closing(c io.Closer, err error) error {
	_ = c.Close() // err is the cause, and matters more
	return err
}

func (o *Options) syncDir() error {
	if err := o.FS.SyncDir(o.Dir); err != nil {
		return failed("sync", o.Dir, 0, err)
	}
	return nil
}
