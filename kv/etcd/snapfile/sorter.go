package snapfile

import (
	"bufio"
	"encoding/binary"
	"io"
	"os"
	"slices"

	"github.com/holdfastdb/holdfast/internal/tempfile"
)

// entryOverhead is about the memory that an entry takes besides its value.
const entryOverhead = 64

// sorter brings entries into the order of their revisions. If they do not fit into one run, it uses
// an external merge sort.
type sorter struct {
	scratch Scratch
	// runBytes is the size at which the entries in memory are sorted and written as a run.
	runBytes int
	entries  []Entry
	bytes    int
	// file is created for the first run.
	file *os.File
	// runs has the offset at which each run ends.
	runs []int64
}

// run reads a sorted part of the temporary file. Each value follows a runHeader.
type run struct {
	in   *bufio.Reader
	next runHeader
}

type runHeader struct {
	Revision, Sub int64
	Tombstone     bool
	Size          uint32
}

func (h runHeader) position() position { return position{h.Revision, h.Sub, h.Tombstone} }

func (s *sorter) add(e Entry) error {
	s.entries = append(s.entries, e)
	s.bytes += e.Size + entryOverhead
	if s.bytes < s.runBytes {
		return nil
	}
	return s.writeRun()
}

func (s *sorter) writeRun() (err error) {
	if err := s.scratch.CheckRoom(s.bytes); err != nil {
		return err
	}
	if s.file == nil {
		s.file, err = tempfile.Create(s.scratch.Dir)
		if err != nil {
			return err
		}
	}
	s.sort()
	out := bufio.NewWriterSize(s.file, 256<<10)
	for _, e := range s.entries {
		// Flush returns the first error.
		_ = binary.Write(out, binary.BigEndian, &runHeader{e.Revision, e.Sub, e.Deleted, uint32(e.Size)})
		_, _ = out.Write(e.Value)
	}
	s.entries = nil
	s.bytes = 0
	if err := out.Flush(); err != nil {
		return err
	}
	end, err := s.file.Seek(0, io.SeekCurrent)
	s.runs = append(s.runs, end)
	return err
}

func (s *sorter) sort() {
	slices.SortFunc(s.entries, func(a, b Entry) int { return a.position().compare(b.position()) })
}

// finish must be called after the last entry has been added.
func (s *sorter) finish() error {
	if s.file != nil {
		return s.writeRun()
	}
	s.sort()
	return nil
}

// each is Contents.Entries.
func (s *sorter) each(_ bool, visit func(Entry) error) error {
	for _, e := range s.entries {
		if err := visit(e); err != nil {
			return err
		}
	}
	return s.merge(visit)
}

// merge visits the entries of all runs in order.
func (s *sorter) merge(visit func(Entry) error) error {
	// queue has the unfinished runs. The one with the lowest position is the last.
	var queue []*run
	enqueue := func(r *run) error {
		err := binary.Read(r.in, binary.BigEndian, &r.next)
		if err == io.EOF {
			return nil
		}
		at, _ := slices.BinarySearchFunc(queue, r, func(a, b *run) int { return b.next.position().compare(a.next.position()) })
		queue = slices.Insert(queue, at, r)
		return err
	}
	var start int64
	for _, end := range s.runs {
		if err := enqueue(&run{in: bufio.NewReaderSize(io.NewSectionReader(s.file, start, end-start), 16<<10)}); err != nil {
			return err
		}
		start = end
	}
	var value []byte
	for len(queue) > 0 {
		r := queue[len(queue)-1]
		queue = queue[:len(queue)-1]
		e := Entry{Revision: r.next.Revision, Sub: r.next.Sub, Deleted: r.next.Tombstone, Size: int(r.next.Size)}
		value = slices.Grow(value, e.Size)
		e.Value = value[:e.Size]
		if _, err := io.ReadFull(r.in, e.Value); err != nil {
			return err
		}
		if err := visit(e); err != nil {
			return err
		}
		if err := enqueue(r); err != nil {
			return err
		}
	}
	return nil
}

func (s *sorter) close() {
	if s.file != nil {
		_ = s.file.Close() // Its content is no longer needed.
	}
}
