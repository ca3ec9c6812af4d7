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

// RealFS is the file system of the operating system.
func RealFS() env.FS { return storage.Files(realFS{vfs.Default}) }

// realFS repeats calls that a signal interrupted, as the os package does with most of them:
// vfs.Default makes some system calls by itself.
type realFS struct{ vfs.FS }

// Unwrap implements vfs.FS.
func (f realFS) Unwrap() vfs.FS { return f.FS }

// Create implements vfs.FS.
func (f realFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return steady(f.FS.Create(name, category))
}

// Open implements vfs.FS.
func (f realFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	return steady(f.FS.Open(name, opts...))
}

// OpenReadWrite implements vfs.FS.
func (f realFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	return steady(f.FS.OpenReadWrite(name, category, opts...))
}

// OpenDir implements vfs.FS.
func (f realFS) OpenDir(name string) (vfs.File, error) { return steady(f.FS.OpenDir(name)) }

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
	err = uninterrupted(func() error {
		lock, err = f.FS.Lock(filepath.Join(dir, filepath.Base(name)))
		return err
	})
	return lock, err
}

func steady(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return steadyFile{f}, nil
}

// steadyFile repeats what a signal interrupted. A sync that ends with EINTR was not complete and
// has not failed: the pages that were not written are still dirty, and an error of the disk is
// still to be reported, as EIO, ENOSPC or EDQUOT. Those are final.
type steadyFile struct{ vfs.File }

// Sync implements vfs.File.
func (f steadyFile) Sync() error { return uninterrupted(f.File.Sync) }

// SyncData implements vfs.File.
func (f steadyFile) SyncData() error { return uninterrupted(f.File.SyncData) }

// SyncTo implements vfs.File.
func (f steadyFile) SyncTo(length int64) (full bool, err error) {
	err = uninterrupted(func() error {
		full, err = f.File.SyncTo(length)
		return err
	})
	return full, err
}

// Preallocate implements vfs.File.
func (f steadyFile) Preallocate(offset, length int64) error {
	return uninterrupted(func() error { return f.File.Preallocate(offset, length) })
}

func uninterrupted(call func() error) error {
	for {
		if err := call(); !errors.Is(err, syscall.EINTR) {
			return err
		}
	}
}

// ReadFS is RealFS for programs that only read a stopped node's directory, and perhaps may do no
// more: where they cannot write a lock file, they lock it as one of several readers. A node that
// runs, or starts meanwhile, excludes them all the same.
func ReadFS() env.FS { return storage.Files(readFS{realFS{vfs.Default}}) }

type readFS struct{ realFS }

// Lock implements vfs.FS.
func (f readFS) Lock(name string) (io.Closer, error) {
	lock, err := f.realFS.Lock(name)
	// With a path it is the opening that failed, and not the locking.
	if _, opening := errors.AsType[*fs.PathError](err); !opening || !errors.Is(err, fs.ErrPermission) && !errors.Is(err, syscall.EROFS) {
		return lock, err
	}
	shared, err := lockShared(name)
	if errors.Is(err, fs.ErrNotExist) {
		return io.NopCloser(nil), nil // nobody ever locked it
	}
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("it takes the permission to read %s: %w", name, err)
	}
	return shared, err
}
