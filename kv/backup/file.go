package backup

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/holdfastdb/holdfast/kv/env"
)

// File describes a backup file.
type File struct {
	Path   string
	Size   int64
	Header *Header
	Totals Totals
}

// Name is the name without its directory.
func (f *File) Name() string { return filepath.Base(f.Path) }

// Inspect reads only the header and the end record of a backup.
func Inspect(files env.FS, name string) (file *File, err error) {
	f, err := files.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	r, err := newReader(f)
	if err != nil {
		return nil, err
	}
	info, err := files.Stat(name)
	if err != nil {
		return nil, err
	}
	end := make([]byte, recordHead+endPayload+recordTail)
	at := info.Size() - int64(len(end))
	if at < 0 {
		return nil, &DamageError{uint64(info.Size()), "it is cut off"}
	}
	if _, err := f.ReadAt(end, at); err != nil {
		return nil, err
	}
	totals := decodeTotals(end[recordHead:])
	if end[0] != kindEnd || totals.Bytes != uint64(at) {
		return nil, &DamageError{uint64(info.Size()), "it is cut off: the end is missing"}
	}
	return &File{Path: name, Size: info.Size(), Header: r.header, Totals: totals}, nil
}

// Verify reads and verifies a whole file.
func Verify(files env.FS, name string) error {
	f, err := files.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = Scan(f, name)
	return err
}

// Scan reads and verifies a whole backup from a stream. It stops at the first corrupt record.
func Scan(stream io.Reader, name string) (*File, error) {
	r, err := newReader(stream)
	for err == nil {
		_, err = r.next()
	}
	if err != io.EOF {
		return nil, err
	}
	r.totals.Sum = r.sum.Sum64()
	return &File{Path: name, Size: int64(r.totals.Size()), Header: r.header, Totals: r.totals}, nil
}

// IsBackup reports whether a file starts like a backup.
func IsBackup(files env.FS, name string) (bool, error) {
	f, err := files.Open(name)
	if err != nil {
		return false, err
	}
	defer f.Close()
	_, err = newReader(f)
	return !errors.Is(err, ErrNotBackup), nil
}

// Chain is a chain of files that is being read.
type Chain struct {
	*merged
	// Header is the header of the last backup.
	Header *Header
	files  []env.File
}

// Open opens a chain of backups, each of which is based on the previous one.
func Open(files env.FS, chain []*File) (*Chain, error) {
	c := &Chain{Header: chain[len(chain)-1].Header}
	var readers []*reader
	for _, file := range chain {
		f, err := files.Open(file.Path)
		if err != nil {
			return nil, errors.Join(err, c.Close())
		}
		c.files = append(c.files, f)
		r, err := newReader(f)
		if err == nil && r.header.ID != file.Header.ID {
			err = errors.New("the file has been replaced by another backup")
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("%s: %w", file.Path, err), c.Close())
		}
		r.name = file.Path
		readers = append(readers, r)
	}
	c.merged = merge(readers)
	return c, nil
}

// Close closes the files.
func (c *Chain) Close() error {
	var errs []error
	for _, f := range c.files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}

// Pending is a file that gets its final name only when it is complete.
type Pending struct {
	*bufio.Writer
	files env.FS
	name  string
	file  env.File
}

// Create creates a temporary file for a backup next to its final location. A temporary file left by
// a crash is replaced.
func Create(files env.FS, beside string) (*Pending, error) {
	p := &Pending{Writer: bufio.NewWriterSize(nil, BufferSize), files: files, name: beside + env.TempSuffix}
	return p, p.open()
}

func (p *Pending) open() (err error) {
	if p.file, err = p.files.Create(p.name); err == nil {
		p.Reset(p.file)
	}
	return err
}

// Restart discards what has been written.
func (p *Pending) Restart() error {
	if err := p.file.Close(); err != nil {
		return err
	}
	return p.open()
}

// Commit makes the file durable under its name.
func (p *Pending) Commit(name string) error {
	err := p.Flush()
	if err == nil {
		err = p.file.Sync()
	}
	if err = errors.Join(err, p.file.Close()); err != nil {
		return err
	}
	if err := p.files.Rename(p.name, name); err != nil {
		return err
	}
	return p.files.SyncDir(p.files.PathDir(name))
}

// Discard removes the file.
func (p *Pending) Discard() {
	_ = p.file.Close()
	_ = p.files.Remove(p.name) // the next backup replaces it anyway
}
