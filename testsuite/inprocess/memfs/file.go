package memfs

import (
	"bytes"
	"io"
	"io/fs"
	"path"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// file is an open file or directory. It implements vfs.File.
type file struct {
	mount            *Mount
	inode            *inode
	name             string
	position         int64
	writable, closed bool
}

// do is Mount.do for a file that must be open.
func (f *file) do(op Op, verb string, operation func() error) error {
	return f.mount.do(op, verb, f.name, func() error {
		if f.closed {
			return fs.ErrClosed
		}
		return operation()
	})
}

// Close implements vfs.File.
func (f *file) Close() error {
	return f.do(0, "close", func() error {
		f.closed = true
		f.mount.handles--
		return nil
	})
}

// Read implements vfs.File.
func (f *file) Read(p []byte) (int, error) {
	n, err := f.ReadAt(p, f.position)
	f.position += int64(n)
	if n > 0 {
		err = nil
	}
	return n, err
}

// ReadAt implements vfs.File.
func (f *file) ReadAt(p []byte, offset int64) (n int, err error) {
	err = f.do(OpRead, "read", func() error {
		if f.inode.isDir() {
			return syscall.EISDIR
		}
		for _, bad := range f.inode.unreadable {
			if offset <= bad && bad < offset+int64(len(p)) {
				return syscall.EIO
			}
		}
		if n = copy(p, f.inode.data[min(offset, int64(len(f.inode.data))):]); n < len(p) {
			return io.EOF
		}
		return nil
	})
	return n, err
}

// Write implements vfs.File.
func (f *file) Write(p []byte) (int, error) {
	n, err := f.WriteAt(p, f.position)
	f.position += int64(n)
	return n, err
}

// WriteAt implements vfs.File.
func (f *file) WriteAt(p []byte, offset int64) (n int, err error) {
	op := OpWrite
	if info, err := f.Stat(); err == nil && offset+int64(len(p)) > info.Size() {
		op = OpAppend
	}
	failure := f.mount.runHooks(op, f.name)
	err = f.do(0, "write", func() error {
		if !f.writable {
			return syscall.EBADF
		}
		growth := offset + int64(len(p)-len(f.inode.data))
		if limit := f.mount.disk.capacity; limit > 0 && growth > 0 && f.mount.tree.root.size()+growth > limit {
			return syscall.ENOSPC
		}
		if n = len(p); failure != nil && n > 0 {
			n = f.mount.disk.random.IntN(n)
		}
		if n > 0 {
			f.inode.data = overwrite(f.inode.data, int(offset), p[:n])
			f.inode.dirty = append(f.inode.dirty, write{int(offset), bytes.Clone(p[:n])})
		}
		return failure
	})
	return n, err
}

// Sync implements vfs.File.
func (f *file) Sync() error {
	m := f.mount
	if f.isDir() {
		return f.do(OpSyncDir, "sync", func() error {
			m.tree.syncDir(f.inode)
			return nil
		})
	}
	failure := m.runHooks(OpSync, f.name)
	return f.do(0, "sync", func() error {
		if failure != nil {
			f.inode.dropDirty(m.disk.random)
			return failure
		}
		m.disk.stats.Syncs++
		m.tree.syncFile(f.inode)
		return nil
	})
}

func (f *file) isDir() bool {
	f.mount.disk.mu.Lock()
	defer f.mount.disk.mu.Unlock()
	return f.inode.isDir()
}

// SyncData implements vfs.File.
func (f *file) SyncData() error { return f.Sync() }

// SyncTo implements vfs.File. Like sync_file_range, it makes nothing durable.
func (*file) SyncTo(int64) (full bool, err error) { return false, nil }

// Stat implements vfs.File.
func (f *file) Stat() (info vfs.FileInfo, err error) {
	err = f.do(0, "stat", func() error {
		info = f.inode.info(f.name)
		return nil
	})
	return info, err
}

// Preallocate implements vfs.File.
func (*file) Preallocate(int64, int64) error { return nil }

// Prefetch implements vfs.File.
func (*file) Prefetch(int64, int64) error { return nil }

// Fd implements vfs.File.
func (*file) Fd() uintptr { return vfs.InvalidFd }

// fileInfo implements vfs.FileInfo.
type fileInfo struct {
	name string
	size int64
	mode fs.FileMode
}

func (n *inode) info(name string) fileInfo {
	if n.isDir() {
		return fileInfo{name: path.Base(name), mode: fs.ModeDir | 0o700}
	}
	return fileInfo{name: path.Base(name), size: int64(len(n.data)), mode: 0o600}
}

func (i fileInfo) Name() string         { return i.name }
func (i fileInfo) Size() int64          { return i.size }
func (i fileInfo) Mode() fs.FileMode    { return i.mode }
func (i fileInfo) IsDir() bool          { return i.mode.IsDir() }
func (fileInfo) ModTime() time.Time     { return time.Time{} }
func (fileInfo) Sys() any               { return nil }
func (fileInfo) DeviceID() vfs.DeviceID { return vfs.DeviceID{} }
