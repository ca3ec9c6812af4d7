package osio

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// RealFS is the file system of the operating system. It creates files and directories for the
// owners that OpenFile selects.
func RealFS() env.FS { return storage.Files(realFS{vfs.Default}) }

// realFS retries calls that a signal interrupted, as the os package does with most of them:
// vfs.Default makes some system calls by itself.
type realFS struct{ vfs.FS }

// Unwrap implements vfs.FS.
func (f realFS) Unwrap() vfs.FS { return f.FS }

// Create implements vfs.FS.
func (f realFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name, category)
	if err == nil {
		inherit(name, file.Fd())
	}
	return withRetries(file, err)
}

// MkdirAll implements vfs.FS.
func (realFS) MkdirAll(dir string, perm fs.FileMode) error { return MkdirAll(dir, perm) }

// Open implements vfs.FS.
func (f realFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	return withRetries(f.FS.Open(name, opts...))
}

// OpenReadWrite implements vfs.FS.
func (f realFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	touch(name)
	return withRetries(f.FS.OpenReadWrite(name, category, opts...))
}

// OpenDir implements vfs.FS.
func (f realFS) OpenDir(name string) (vfs.File, error) { return withRetries(f.FS.OpenDir(name)) }

// Lock implements vfs.FS. Within a process vfs.Default distinguishes locks by name, of which a
// directory may have several.
func (f realFS) Lock(name string) (lock io.Closer, err error) {
	dir, err := filepath.Abs(filepath.Dir(name))
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return nil, err
	}
	touch(name)
	err = retryOnEINTR(func() error {
		lock, err = f.FS.Lock(filepath.Join(dir, filepath.Base(name)))
		return err
	})
	return lock, err
}

func withRetries(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return retryingFile{f}, nil
}

// retryingFile retries calls that a signal interrupted. A sync that returns EINTR has neither
// completed nor failed: the unwritten pages are still dirty, and a disk error will still be
// reported as EIO, ENOSPC or EDQUOT. Those errors are final.
type retryingFile struct{ vfs.File }

// Sync implements vfs.File.
func (f retryingFile) Sync() error { return retryOnEINTR(f.File.Sync) }

// SyncData implements vfs.File.
func (f retryingFile) SyncData() error { return retryOnEINTR(f.File.SyncData) }

// SyncTo implements vfs.File.
func (f retryingFile) SyncTo(length int64) (full bool, err error) {
	err = retryOnEINTR(func() error {
		full, err = f.File.SyncTo(length)
		return err
	})
	return full, err
}

// Preallocate implements vfs.File.
func (f retryingFile) Preallocate(offset, length int64) error {
	return retryOnEINTR(func() error { return f.File.Preallocate(offset, length) })
}

func retryOnEINTR(call func() error) error {
	for {
		if err := call(); !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

// ReadFS is like RealFS, for programs that only read a stopped node's directory and may lack write
// permission. If they cannot write a lock file, they take a shared lock on it. That lock still
// conflicts with a node that is running or starts in the meantime.
func ReadFS() env.FS { return storage.Files(readFS{realFS{vfs.Default}}) }

type readFS struct{ realFS }

// Lock implements vfs.FS.
func (f readFS) Lock(name string) (io.Closer, error) {
	lock, err := f.realFS.Lock(name)
	// A PathError means that opening the file failed, not locking it.
	if _, opening := errors.AsType[*fs.PathError](err); !opening || !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.EROFS) {
		return lock, err
	}
	shared, err := lockShared(name)
	if errors.Is(err, fs.ErrNotExist) {
		return io.NopCloser(nil), nil // nobody ever locked it
	}
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("permission to read %s is required: %w", name, err)
	}
	return shared, err
}
