package snapfile

import (
	"bufio"
	"encoding/binary"
	"io"
	"os"
	"slices"

	"github.com/holdfastdb/holdfast/internal/tempfile"
)

// entry is a record of keyBucket.
type entry struct {
	at    position
	value []byte
}

// entryOverhead is about the memory that an entry takes besides its value.
const entryOverhead = 64

// sorter brings keys into the order of their revisions with an external merge sort. In any other
// order, bbolt would rewrite its pages many times and leave them half empty, and the restored etcd
// would be that much closer to its quota.
type sorter struct {
	scratch Scratch
	// runBytes is the size at which the entries in memory are sorted and written as a run.
	runBytes int
	entries  []entry
	bytes    int
	// file is created for the first run.
	file *os.File
	size int64
	runs []*run
}

// run is a sorted part of the temporary file. Each value follows a runHeader.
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

func (s *sorter) add(e entry) error {
	s.entries = append(s.entries, e)
	s.bytes += len(e.value) + entryOverhead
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
	slices.SortFunc(s.entries, func(a, b entry) int { return a.at.compare(b.at) })
	start := s.size
	out := bufio.NewWriterSize(s.file, 256<<10)
	for _, e := range s.entries {
		header := runHeader{e.at.revision, e.at.sub, e.at.tombstone, uint32(len(e.value))}
		// Flush returns the first error.
		_ = binary.Write(out, binary.BigEndian, &header)
		_, _ = out.Write(e.value)
		s.size += int64(binary.Size(&header) + len(e.value))
	}
	s.runs = append(s.runs, &run{in: bufio.NewReaderSize(io.NewSectionReader(s.file, start, s.size-start), 16<<10)})
	s.entries = nil
	s.bytes = 0
	return out.Flush()
}

// merge visits all entries in order.
func (s *sorter) merge(visit func(entry) error) error {
	if err := s.writeRun(); err != nil {
		return err
	}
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
	for _, r := range s.runs {
		if err := enqueue(r); err != nil {
			return err
		}
	}
	for len(queue) > 0 {
		r := queue[len(queue)-1]
		queue = queue[:len(queue)-1]
		e := entry{r.next.position(), make([]byte, r.next.Size)}
		if _, err := io.ReadFull(r.in, e.value); err != nil {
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
