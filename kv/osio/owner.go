package osio

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// OpenFile is os.OpenFile, except that a file which root creates belongs to the owner of its
// directory. One command that is run with sudo would otherwise leave files behind that the service
// which uses the directory cannot open.
func OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	to, foreign := foreignOwner(filepath.Dir(name))
	if foreign && flag&os.O_CREATE != 0 {
		if f, err := os.OpenFile(name, flag|os.O_EXCL, perm); err == nil {
			to.give(f.Fd())
			return f, nil
		}
	}
	return os.OpenFile(name, flag, perm)
}

// Create is os.Create, with the rule of OpenFile.
func Create(name string) (*os.File, error) {
	return OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o666)
}

// WriteFile is os.WriteFile, with the rule of OpenFile.
func WriteFile(name string, data []byte, perm fs.FileMode) error {
	f, err := OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, perm)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

// MkdirAll is os.MkdirAll, with the rule of OpenFile for the directories that it creates.
func MkdirAll(dir string, perm fs.FileMode) error {
	parent := filepath.Dir(filepath.Clean(dir))
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) && parent != dir && os.Geteuid() == 0 {
		if MkdirAll(parent, perm) == nil {
			MkdirLike(dir, perm, parent)
		}
	}
	return os.MkdirAll(dir, perm)
}

// MkdirLike creates a directory for the owner of another one, if the process runs as root and that
// owner is someone else. Otherwise, or if it cannot, it does nothing.
func MkdirLike(dir string, perm fs.FileMode, like string) {
	if _, foreign := foreignOwner(like); foreign && os.Mkdir(dir, perm) == nil {
		OwnLike(dir, like)
	}
}

// OwnLike gives a directory that root has just created to the owner of another one.
func OwnLike(dir, like string) {
	if to, foreign := foreignOwner(like); foreign {
		to.giveDir(dir)
	}
}

// inherit applies the rule of OpenFile to a file that has just been created.
func inherit(name string, fd uintptr) {
	if to, foreign := foreignOwner(filepath.Dir(name)); foreign {
		to.give(fd)
	}
}

// touch applies the rule of OpenFile to a file that is about to be opened or created by other
// means, which also report any error.
func touch(name string) {
	if _, foreign := foreignOwner(filepath.Dir(name)); !foreign {
		return
	}
	// An existing file is not opened, because closing it would release the process's lock on it.
	if f, err := OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666); err == nil {
		_ = f.Close()
	}
}
