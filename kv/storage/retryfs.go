package storage

import (
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfastdb/holdfast/kv/env"
)

// A failed operation is repeated every retryPause, at most maxRetries times.
const retryPause, maxRetries = 10 * time.Millisecond, 1000

// WithRetries returns a file system that repeats the creation of a file, or a write, for some
// seconds while it fails with a transient error. It never repeats a sync, whose failure may have
// lost data.
func WithRetries(files env.FS, transient func(error) bool) env.FS {
	return ownFS{retryFS{pebbleFS(files), transient}}
}

type retryFS struct {
	vfs.FS
	transient func(error) bool
}

func (f retryFS) retry(operation func() error) error {
	err := operation()
	for retries := 0; err != nil && retries < maxRetries && f.transient(err); retries++ {
		time.Sleep(retryPause)
		err = operation()
	}
	return err
}

func (f retryFS) open(open func() (vfs.File, error)) (file vfs.File, err error) {
	err = f.retry(func() error {
		file, err = open()
		return err
	})
	if err != nil {
		return nil, err
	}
	return &retryFile{file, f}, nil
}

// Create implements vfs.FS.
func (f retryFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return f.open(func() (vfs.File, error) { return f.FS.Create(name, category) })
}

// OpenReadWrite implements vfs.FS.
func (f retryFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	return f.open(func() (vfs.File, error) { return f.FS.OpenReadWrite(name, category, opts...) })
}

// Unwrap implements vfs.FS.
func (f retryFS) Unwrap() vfs.FS { return f.FS }

type retryFile struct {
	vfs.File
	files retryFS
}

// Write implements vfs.File.
func (f *retryFile) Write(b []byte) (written int, err error) {
	err = f.files.retry(func() error {
		n, err := f.File.Write(b[written:])
		written += n
		return err
	})
	return written, err
}

// WriteAt implements vfs.File.
func (f *retryFile) WriteAt(b []byte, offset int64) (written int, err error) {
	err = f.files.retry(func() error {
		written, err = f.File.WriteAt(b, offset)
		return err
	})
	return written, err
}
