package snapfile

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/holdfastdb/holdfast/internal/tempfile"
)

// ErrNoSpace means that temporary files would take some of the disk reserve.
var ErrNoSpace = errors.New("the disk has no room for the temporary files of the snapshot")

// Scratch is a place for temporary files (SNAPFILE-4).
type Scratch struct {
	// Dir is the directory. If it is empty, that of the operating system is used.
	Dir string
	// Free measures the free space of the disk. If it is nil, there is no limit.
	Free func() (uint64, error)
	// Reserve is the free space below which a node on this disk rejects writes.
	Reserve uint64
}

// CheckRoom returns ErrNoSpace unless the disk can take that many more bytes.
func (s Scratch) CheckRoom(bytes int) error {
	if s.Free == nil {
		return nil
	}
	free, err := s.Free()
	if err != nil {
		return err
	}
	// The margin is for what the node writes until the next check.
	if keep := s.Reserve + s.Reserve/4; free < keep+uint64(bytes) {
		return fmt.Errorf("%w, since %d MiB must stay free", ErrNoSpace, keep>>20)
	}
	return nil
}

// Copy copies a stream into a temporary file, which Open can read.
func (s Scratch) Copy(in io.Reader, progress Progress) (_ *os.File, err error) {
	file, err := tempfile.Create(s.Dir)
	if err != nil {
		return nil, err
	}
	const piece = 1 << 20
	for done := int64(0); err == nil; done += piece {
		progress.report("copying", done, 0)
		err = s.CheckRoom(piece)
		if err == nil {
			_, err = io.CopyN(file, in, piece)
		}
	}
	if err == io.EOF {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
