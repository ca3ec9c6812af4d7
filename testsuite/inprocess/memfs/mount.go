package memfs

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Mount is a disk as one process sees it. Names are separated by slashes, and relative names start
// at the root.
type Mount struct {
	disk  *Disk
	tree  *tree
	locks map[string]bool
	// handles counts the open files.
	handles int
}

var _ vfs.FS = (*Mount)(nil)

// Held returns the number of files and locks that the process has not closed.
func (m *Mount) Held() int {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	return m.handles + len(m.locks)
}

// runHooks calls the hooks of the disk, unless the mount is detached.
func (m *Mount) runHooks(op Op, name string) error {
	m.disk.mu.Lock()
	hooks, attached := m.disk.hooks, m.tree == m.disk.tree
	m.disk.mu.Unlock()
	for _, hook := range hooks {
		if !attached {
			break
		}
		if err := (*hook)(op, name); err != nil {
			return err
		}
	}
	return nil
}

// do runs the hooks unless op is 0, and then the operation under the lock.
func (m *Mount) do(op Op, verb, name string, operation func() error) (err error) {
	if op != 0 {
		err = m.runHooks(op, name)
	}
	if err == nil {
		m.disk.mu.Lock()
		err = operation()
		m.disk.mu.Unlock()
	}
	if err != nil && err != io.EOF {
		return &fs.PathError{Op: verb, Path: name, Err: err}
	}
	return err
}

// openMode says what open does if the file exists, or does not.
type openMode int

const (
	readOnly openMode = iota
	createIfMissing
	createAlways
)

func (m *Mount) open(op Op, name string, mode openMode) (opened vfs.File, err error) {
	err = m.do(op, "open", name, func() error {
		n := m.tree.find(name)
		switch at := m.tree.entry(name); {
		case n == nil && (mode == readOnly || at.dir == nil):
			return syscall.ENOENT
		case n != nil && n.isDir() && mode != readOnly:
			return syscall.EISDIR
		case n == nil || mode == createAlways:
			n = new(inode)
			m.tree.apply(change{to: at, inode: n})
		}
		m.handles++
		opened = &file{mount: m, inode: n, name: name, writable: mode != readOnly}
		return nil
	})
	return opened, err
}

// Create implements vfs.FS.
func (m *Mount) Create(name string, _ vfs.DiskWriteCategory) (vfs.File, error) {
	return m.open(OpCreate, name, createAlways)
}

// Open implements vfs.FS.
func (m *Mount) Open(name string, _ ...vfs.OpenOption) (vfs.File, error) {
	return m.open(0, name, readOnly)
}

// OpenReadWrite implements vfs.FS.
func (m *Mount) OpenReadWrite(name string, _ vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	return m.open(0, name, createIfMissing)
}

// OpenDir implements vfs.FS.
func (m *Mount) OpenDir(name string) (vfs.File, error) { return m.open(0, name, readOnly) }

// Link implements vfs.FS. Pebble links files only to copy a database.
func (m *Mount) Link(string, string) error { return errors.ErrUnsupported }

// Remove implements vfs.FS.
func (m *Mount) Remove(name string) error {
	return m.do(OpRemove, "remove", name, func() error {
		switch n := m.tree.find(name); {
		case n == nil:
			return syscall.ENOENT
		case len(n.entries) > 0:
			return syscall.ENOTEMPTY
		}
		m.tree.apply(change{from: m.tree.entry(name)})
		return nil
	})
}

// RemoveAll implements vfs.FS. It removes one file at a time, so a crash may leave some.
func (m *Mount) RemoveAll(name string) error {
	children, _ := m.List(name) // a file has none
	for _, child := range children {
		if err := m.RemoveAll(path.Join(name, child)); err != nil {
			return err
		}
	}
	if err := m.Remove(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Rename implements vfs.FS.
func (m *Mount) Rename(oldname, newname string) error {
	return m.do(OpRename, "rename", oldname, func() error {
		n, to := m.tree.find(oldname), m.tree.entry(newname)
		if n == nil || to.dir == nil {
			return syscall.ENOENT
		}
		if replaced := to.dir.entries[to.name]; replaced != nil && replaced.isDir() {
			return syscall.EEXIST
		}
		m.tree.apply(change{from: m.tree.entry(oldname), to: to, inode: n})
		return nil
	})
}

// ReuseForWrite implements vfs.FS.
func (m *Mount) ReuseForWrite(oldname, newname string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if err := m.Rename(oldname, newname); err != nil {
		return nil, err
	}
	return m.OpenReadWrite(newname, c)
}

// MkdirAll implements vfs.FS.
func (m *Mount) MkdirAll(dir string, _ fs.FileMode) error {
	return m.do(0, "mkdir", dir, func() error {
		n := m.tree.root
		for part := range strings.FieldsFuncSeq(path.Clean("/"+dir), func(r rune) bool { return r == '/' }) {
			if n.entries[part] == nil {
				m.tree.apply(change{to: entry{n, part}, inode: newDir()})
			}
			n = n.entries[part]
			if !n.isDir() {
				return syscall.ENOTDIR
			}
		}
		return nil
	})
}

// Lock implements vfs.FS. Only the locks of one mount conflict, as a machine runs one process at a
// time.
func (m *Mount) Lock(name string) (io.Closer, error) {
	f, err := m.open(0, name, createIfMissing)
	if err != nil {
		return nil, err
	}
	if err := f.Close(); err != nil {
		return nil, err
	}
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	if m.locks[name] {
		return nil, syscall.EAGAIN
	}
	m.locks[name] = true
	return &lock{m, name}, nil
}

type lock struct {
	mount *Mount
	name  string
}

// Close implements io.Closer.
func (l *lock) Close() error {
	l.mount.disk.mu.Lock()
	defer l.mount.disk.mu.Unlock()
	delete(l.mount.locks, l.name)
	return nil
}

// List implements vfs.FS.
func (m *Mount) List(dir string) (names []string, err error) {
	err = m.do(0, "open", dir, func() error {
		switch n := m.tree.find(dir); {
		case n == nil:
			return syscall.ENOENT
		case !n.isDir():
			return syscall.ENOTDIR
		default:
			names = slices.Collect(maps.Keys(n.entries)) // in any order, like a real directory
			return nil
		}
	})
	return names, err
}

// Stat implements vfs.FS.
func (m *Mount) Stat(name string) (info vfs.FileInfo, err error) {
	err = m.do(0, "stat", name, func() error {
		n := m.tree.find(name)
		if n == nil {
			return syscall.ENOENT
		}
		info = n.info(name)
		return nil
	})
	return info, err
}

// PathBase implements vfs.FS.
func (*Mount) PathBase(name string) string { return path.Base(name) }

// PathJoin implements vfs.FS.
func (*Mount) PathJoin(elem ...string) string { return path.Join(elem...) }

// PathDir implements vfs.FS.
func (*Mount) PathDir(name string) string { return path.Dir(name) }

// GetDiskUsage implements vfs.FS.
func (m *Mount) GetDiskUsage(string) (vfs.DiskUsage, error) {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	if m.disk.reported.TotalBytes > 0 {
		return m.disk.reported, nil
	}
	total := uint64(m.disk.capacity)
	if total == 0 {
		return vfs.DiskUsage{}, vfs.ErrUnsupported
	}
	used := min(uint64(m.tree.root.size()), total)
	return vfs.DiskUsage{AvailBytes: total - used, TotalBytes: total, UsedBytes: used}, nil
}

// Unwrap implements vfs.FS.
func (*Mount) Unwrap() vfs.FS { return nil }
