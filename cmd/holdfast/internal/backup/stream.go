package backup

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"slices"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/internal/tempfile"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/env"
)

// These names are used without opening them, because a socket cannot be opened by its name.
var (
	stdinNames  = []string{"-", "/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"}
	stdoutNames = []string{"-", "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"}
)

// isStream reports whether a path can be read or written only once, from start to end: a pipe, or a
// file descriptor that the process inherited.
func isStream(place string) bool {
	if dir := path.Dir(place); dir == "/dev/fd" || dir == "/proc/self/fd" || slices.Contains(stdinNames, place) || slices.Contains(stdoutNames, place) {
		return true
	}
	info, err := os.Stat(place)
	return err == nil && info.Mode()&fs.ModeNamedPipe != 0
}

// displayName is the name of an input in messages.
func displayName(place string) string {
	if place == "-" {
		return "standard input"
	}
	return place
}

// scanStream reads and verifies the backup in a stream, and writes a copy to copyTo.
func (s *commands) scanStream(ctx context.Context, place string, copyTo io.Writer) (*backup.File, error) {
	return exit.Interruptible(ctx, func() (*backup.File, error) {
		in := s.streams.In
		if !slices.Contains(stdinNames, place) {
			f, err := os.Open(place)
			if err != nil {
				return nil, err
			}
			defer f.Close()
			in = f
		}
		return backup.Scan(io.TeeReader(in, copyTo), displayName(place))
	})
}

// spool is a file system with one file, the copy of a stream. A restore needs the copy because it
// reads a backup twice (BAK-4). The operating system deletes it however the process ends.
type spool struct {
	env.FS
	file *os.File
}

func newSpool() (*spool, error) {
	f, err := tempfile.Create(os.TempDir())
	if err != nil {
		return nil, spoolError(err)
	}
	return &spool{files, f}, nil
}

func spoolError(err error) error {
	return fmt.Errorf("cannot write a temporary copy (TMPDIR selects the directory): %w", err)
}

func (s *spool) Write(p []byte) (int, error) {
	n, err := s.file.Write(p)
	if err != nil {
		return n, spoolError(err)
	}
	return n, nil
}

func (s *spool) Close() error { return s.file.Close() }

// Open implements env.FS. Each reader has its own position.
func (s *spool) Open(string) (env.File, error) {
	return spoolReader{privateFile{s.file}, io.NewSectionReader(s.file, 0, math.MaxInt64)}, nil
}

type spoolReader struct {
	env.File
	section *io.SectionReader
}

func (r spoolReader) Read(p []byte) (int, error) { return r.section.Read(p) }

func (spoolReader) Close() error { return nil }
