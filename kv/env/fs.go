package env

import (
	"errors"
	"io"
	"io/fs"
	"syscall"
)

// FS is the file system that holds a node's data. Errors wrap the errors of io/fs, such as
// fs.ErrNotExist. Names are built with PathJoin.
type FS interface {
	// Create creates an empty file. It replaces an existing file with that name, which remains
	// unchanged for anyone who has it open.
	Create(name string) (File, error)
	// Open opens a file for reading.
	Open(name string) (File, error)
	// OpenReadWrite opens a file for reading and writing, and creates it if necessary.
	OpenReadWrite(name string) (File, error)
	// Remove removes a file or an empty directory. RemoveAll also removes a directory's contents.
	Remove(name string) error
	RemoveAll(name string) error
	// Rename replaces a file that has the new name.
	Rename(oldname, newname string) error
	// MkdirAll creates a directory with its missing parents.
	MkdirAll(dir string, perm fs.FileMode) error
	// SyncDir makes the creations, renames and removals in a directory durable.
	SyncDir(dir string) error
	// List returns the names in a directory, in any order.
	List(dir string) ([]string, error)
	Stat(name string) (fs.FileInfo, error)
	// Lock locks a file for this process, and creates it if necessary. The lock is released by
	// Close or when the process exits.
	Lock(name string) (io.Closer, error)

	PathJoin(elem ...string) string
	PathDir(name string) string
}

// File is an open file of an FS.
type File interface {
	io.Reader
	io.ReaderAt
	io.Writer
	io.WriterAt
	io.Closer
	// Sync makes the file's content durable, but not its name (FS.SyncDir).
	Sync() error
	// SyncData is Sync without metadata that reading the content does not need.
	SyncData() error
}

// IsUnreadable reports whether err says that the disk cannot return what a file holds. Bad sectors
// cause that, and so do wrong checksums on file systems that have their own, such as btrfs and ZFS.
// Unlike a wrong checksum, it may also pass, as when a network disk was briefly away.
func IsUnreadable(err error) bool {
	var path *fs.PathError
	if !errors.As(err, &path) || path.Op != "read" {
		return false
	}
	return errors.Is(path.Err, syscall.EIO) || errors.Is(path.Err, syscall.EBADMSG)
}

// ReadFile returns the content of a file.
func ReadFile(files FS, name string) ([]byte, error) {
	f, err := files.Open(name)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(f)
	return data, errors.Join(err, f.Close())
}

// TempSuffix ends the names of files that ReplaceFile has not finished.
const TempSuffix = ".tmp"

// ReplaceFile atomically and durably replaces the content of a file. After a crash the file has
// either the old or the new content.
func ReplaceFile(files FS, name string, data []byte) error {
	f, err := files.Create(name + TempSuffix)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := files.Rename(name+TempSuffix, name); err != nil {
		return err
	}
	return files.SyncDir(files.PathDir(name))
}

// MakeDir creates a directory with its missing parents, durably. The name of an existing directory
// may not be durable yet, so it is synced too.
func MakeDir(files FS, dir string, perm fs.FileMode) error {
	var parents []string
	for at := dir; files.PathDir(at) != at; {
		at = files.PathDir(at)
		parents = append(parents, at)
		if _, err := files.Stat(at); err == nil {
			break
		}
	}
	if err := files.MkdirAll(dir, perm); err != nil {
		return err
	}
	for _, parent := range parents {
		if err := files.SyncDir(parent); err != nil {
			return err
		}
	}
	return nil
}
