package storage

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfastdb/holdfast/kv/env"
)

// Files adapts a Pebble file system to env.FS.
func Files(files vfs.FS) env.FS { return ownFS{files} }

type ownFS struct{ vfs.FS }

// Create implements env.FS.
func (f ownFS) Create(name string) (env.File, error) {
	return f.FS.Create(name, vfs.WriteCategoryUnspecified)
}

// Open implements env.FS.
func (f ownFS) Open(name string) (env.File, error) { return f.FS.Open(name) }

// OpenReadWrite implements env.FS.
func (f ownFS) OpenReadWrite(name string) (env.File, error) {
	return f.FS.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
}

// SyncDir implements env.FS.
func (f ownFS) SyncDir(dir string) error {
	d, err := f.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// Stat implements env.FS.
func (f ownFS) Stat(name string) (fs.FileInfo, error) { return f.FS.Stat(name) }

// pebbleFS adapts an env.FS to Pebble's interface. A file system that came from Files is unwrapped,
// and keeps all its capabilities. Any other, such as a simulated disk, supports only the operations
// of env.FS.
func pebbleFS(files env.FS) vfs.FS {
	if own, ok := files.(ownFS); ok {
		return own.FS
	}
	return otherFS{files}
}

type otherFS struct{ env.FS }

func (f otherFS) file(name string, file env.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &otherFile{File: file, files: f, name: name}, nil
}

// Create implements vfs.FS.
func (f otherFS) Create(name string, _ vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name)
	return f.file(name, file, err)
}

// Open implements vfs.FS. Its options are hints to an operating system.
func (f otherFS) Open(name string, _ ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.Open(name)
	return f.file(name, file, err)
}

// OpenReadWrite implements vfs.FS.
func (f otherFS) OpenReadWrite(name string, _ vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	file, err := f.FS.OpenReadWrite(name)
	return f.file(name, file, err)
}

// OpenDir implements vfs.FS.
func (f otherFS) OpenDir(name string) (vfs.File, error) {
	_, err := f.Stat(name)
	return f.file(name, nil, err)
}

// ReuseForWrite implements vfs.FS.
func (f otherFS) ReuseForWrite(oldname, newname string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if err := f.Rename(oldname, newname); err != nil {
		return nil, err
	}
	return f.OpenReadWrite(newname, c)
}

// Link implements vfs.FS. Pebble links files only to copy a database.
func (f otherFS) Link(string, string) error { return errors.ErrUnsupported }

// Stat implements vfs.FS.
func (f otherFS) Stat(name string) (vfs.FileInfo, error) {
	info, err := f.FS.Stat(name)
	if err != nil {
		return nil, err
	}
	return otherInfo{info}, nil
}

// PathBase implements vfs.FS.
func (f otherFS) PathBase(name string) string {
	return strings.TrimLeft(strings.TrimPrefix(name, f.PathDir(name)), `/\`)
}

// GetDiskUsage implements vfs.FS.
func (f otherFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{}, vfs.ErrUnsupported
}

// Unwrap implements vfs.FS.
func (f otherFS) Unwrap() vfs.FS { return nil }

type otherInfo struct{ fs.FileInfo }

// DeviceID implements vfs.FileInfo.
func (otherInfo) DeviceID() vfs.DeviceID { return vfs.DeviceID{} }

// otherFile is a file, or a directory, which has no File.
type otherFile struct {
	env.File
	files otherFS
	name  string
}

// Close implements vfs.File.
func (f *otherFile) Close() error {
	if f.File == nil {
		return nil
	}
	return f.File.Close()
}

// Sync implements vfs.File.
func (f *otherFile) Sync() error {
	if f.File == nil {
		return f.files.SyncDir(f.name)
	}
	return f.File.Sync()
}

// SyncTo implements vfs.File.
func (f *otherFile) SyncTo(int64) (full bool, err error) { return true, f.SyncData() }

// Stat implements vfs.File.
func (f *otherFile) Stat() (vfs.FileInfo, error) { return f.files.Stat(f.name) }

// Preallocate implements vfs.File.
func (f *otherFile) Preallocate(int64, int64) error { return nil }

// Prefetch implements vfs.File.
func (f *otherFile) Prefetch(int64, int64) error { return nil }

// Fd implements vfs.File.
func (f *otherFile) Fd() uintptr { return vfs.InvalidFd }

// markerFS makes Pebble's markers safe on file systems that may persist the changes of a directory
// in any order. A marker is an empty file whose name identifies the current manifest (or format).
// Pebble creates a manifest, creates its marker, removes the previous marker and only then syncs
// the directory: a crash may leave a marker without its manifest, or, worse, no marker at all,
// which looks like a new database.
type markerFS struct{ vfs.FS }

// Create implements vfs.FS.
func (f markerFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if !strings.HasPrefix(f.PathBase(name), "marker.") {
		return f.FS.Create(name, category)
	}
	dir := f.PathDir(name)
	if err := Files(f.FS).SyncDir(dir); err != nil { // sync the file that the marker refers to
		return nil, err
	}
	file, err := f.FS.Create(name, category)
	if err != nil {
		return nil, err
	}
	if err := Files(f.FS).SyncDir(dir); err != nil { // before the previous marker is removed
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// Unwrap implements vfs.FS.
func (f markerFS) Unwrap() vfs.FS { return f.FS }

// DiskSpace returns the free and the total bytes of the disk that holds a directory. The error is
// errors.ErrUnsupported for a file system without a disk.
func DiskSpace(files env.FS, dir string) (free, size uint64, err error) {
	usage, err := pebbleFS(files).GetDiskUsage(dir)
	if errors.Is(err, vfs.ErrUnsupported) {
		err = errors.ErrUnsupported
	}
	return usage.AvailBytes, usage.TotalBytes, err
}
