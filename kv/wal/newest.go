package wal

import (
	"fmt"
	"strconv"
	"strings"
)

// A log that lost its newest segment looks like a shorter log. So the directory contains an empty
// file, the note, whose name records the newest segment that may hold a batch, and the segment
// size. The note is renamed after a segment is created and before the first batch is written to it
// (WAL-12). Older programs ignore the note, so it may name an older segment or be missing.
type note struct {
	segment uint64 // 0 if there is no note
	// bytes is Options.SegmentBytes of the program that wrote the segment: how far its file is
	// filled ahead of the frames.
	bytes uint64
}

const notePrefix = "newest-"

func (n note) name() string { return fmt.Sprintf("%s%016x-%08x", notePrefix, n.segment, n.bytes) }

// parseNote parses a file name as a note. If the name is not a note's, the result has segment 0.
func parseNote(name string) note {
	segment, size, _ := strings.Cut(strings.TrimPrefix(name, notePrefix), "-")
	var n note
	var err1, err2 error
	n.segment, err1 = strconv.ParseUint(segment, 16, 64)
	n.bytes, err2 = strconv.ParseUint(size, 16, 64)
	if err1 != nil || err2 != nil || n.name() != name {
		return note{}
	}
	return n
}

// record updates the note to name the active segment. The segment's file, header and checkpoint are
// durable.
func (l *Log) record() error {
	o := &l.options
	was, is := l.noted, note{l.active.number, uint64(o.SegmentBytes)}
	if was == is {
		return nil
	}
	path := o.FS.PathJoin(o.Dir, is.name())
	if was.segment > 0 {
		if err := o.FS.Rename(o.FS.PathJoin(o.Dir, was.name()), path); err != nil {
			return failed("rename to", path, 0, err)
		}
	} else {
		f, err := o.FS.Create(path)
		if err == nil {
			err = f.Close()
		}
		if err != nil {
			return failed("create", path, 0, err)
		}
	}
	l.noted = is
	return o.syncDir()
}

// checkNewest compares the segment read last, 0 if there is none, with the note.
func (r *replay) checkNewest() error {
	n, last := r.noted, r.header.number
	switch {
	case last < n.segment:
		return &CorruptError{
			r.options.FS.PathJoin(r.options.Dir, segmentName(n.segment)), 0,
			"the segment is missing: the log's newest one is gone",
		}
	case last > n.segment:
		return nil // it holds nothing acknowledged, or was written by a program without notes
	case r.unborn:
		return &CorruptError{r.path, 0, "the segment's header is damaged"}
	case last > 1 && r.begin == segmentHdrSize && r.scan.torn() == 0:
		return &CorruptError{r.path, segmentHdrSize, "the segment's content is gone"}
	}
	// The file is filled with zeros ahead of the frames, and only the newest frame can be unsynced.
	synced := max(r.scan.last, segmentHdrSize)
	if r.scan.torn() > 0 {
		synced = r.scan.end
	}
	if want := min(int64(n.bytes), synced+growBytes/2); int64(len(r.data)) < want {
		return &CorruptError{
			r.path, int64(len(r.data)),
			fmt.Sprintf("the file is cut short: it had at least %d bytes", want),
		}
	}
	return nil
}
