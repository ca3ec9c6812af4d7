package certs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdfastdb/holdfast/kv/osio"
)

// file is a file to write. mode applies unless it replaces a file.
type file struct {
	name string
	data []byte
	mode fs.FileMode
}

// createDir atomically creates a directory with files. If the directory already exists, as a mount
// point may, the files are added one by one. It never replaces a file. With inherit, a
// directory that root creates belongs to the owner of its parent.
func createDir(dir string, inherit bool, files ...file) error {
	dir = filepath.Clean(dir)
	if _, err := os.Stat(dir); err == nil {
		return createFiles(dir, files)
	}
	parent := filepath.Dir(dir)
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return err
	}
	temporary, err := os.MkdirTemp(parent, ".new-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temporary)
	if inherit {
		osio.OwnLike(temporary, parent)
	}
	if err := createFiles(temporary, files); err != nil {
		return err
	}
	if err := os.Rename(temporary, dir); err != nil {
		return err
	}
	return osio.RealFS().SyncDir(parent)
}

func createFiles(dir string, files []file) error {
	for _, f := range files {
		out, err := osio.OpenFile(filepath.Join(dir, f.name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, f.mode)
		if err != nil {
			return err
		}
		if err := f.fill(out); err != nil {
			return errors.Join(err, os.Remove(out.Name()))
		}
	}
	return osio.RealFS().SyncDir(dir)
}

// replace writes the file atomically and durably. It keeps the owner and the mode of the previous
// file, on which the process that reads it may depend.
func (f file) replace(dir string) error {
	path := filepath.Join(dir, f.name)
	out, err := os.CreateTemp(dir, ".new-")
	if err != nil {
		return err
	}
	defer os.Remove(out.Name())
	if previous, statErr := os.Stat(path); statErr == nil {
		f.mode, err = previous.Mode().Perm(), keepOwner(out, previous)
	} else if parent, statErr := os.Stat(dir); statErr == nil && os.Geteuid() == 0 {
		_ = keepOwner(out, parent) // as osio.OpenFile does
	}
	if err := errors.Join(err, out.Chmod(f.mode), f.fill(out)); err != nil {
		return err
	}
	if err := os.Rename(out.Name(), path); err != nil {
		return err
	}
	return osio.RealFS().SyncDir(dir)
}

// fill writes the contents durably, and closes out.
func (f file) fill(out *os.File) error {
	_, err := out.Write(f.data)
	return errors.Join(err, out.Sync(), out.Close())
}
