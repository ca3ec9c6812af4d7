package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/holdfastdb/holdfast/attack/disk"
)

// The limits of the copies of one node's data. The oldest copies make room for new ones. A file
// that has not changed since the last copy is a hard link, and takes no room.
const (
	maxCopies    = 200
	maxCopyBytes = 1 << 30
	// maxOneCopy bounds the time for which a copy keeps its node down.
	maxOneCopy = maxCopyBytes / 4
)

func copiesOf(dir string) string { return dir + ".crashes" }

// copies are the states in which crashes have left a node's data. Which of them explains a
// violation is only known after the run, when recovery has long since changed the files.
type copies struct {
	// made counts the copies. sizes has the new bytes of those that still exist, oldest first.
	made  int
	sizes []int64
	total int64
	// last has the originals of the files in the newest copy, by their relative paths.
	last map[string]fs.FileInfo
}

func (c *copies) path(dir string, number int) string {
	return filepath.Join(copiesOf(dir), strconv.Itoa(number))
}

// add copies a data directory, and returns the path of the copy.
func (c *copies) add(dir string) (string, error) {
	previous, to, files := c.path(dir, c.made), c.path(dir, c.made+1), map[string]fs.FileInfo{}
	var size int64
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, _ := filepath.Rel(dir, path)
		info, err := entry.Info()
		switch old := c.last[name]; {
		case err != nil:
			return err
		case info.IsDir():
			return os.MkdirAll(filepath.Join(to, name), dataMode)
		case info.Mode()&fs.ModeSymlink != 0:
			target, err := os.Readlink(path)
			if err != nil {
				return err
			}
			return os.Symlink(target, filepath.Join(to, name))
		case !info.Mode().IsRegular():
			return nil
		case old != nil && os.SameFile(old, info) && old.Size() == info.Size() && old.ModTime().Equal(info.ModTime()):
			files[name] = info
			return os.Link(filepath.Join(previous, name), filepath.Join(to, name))
		}
		n, err := disk.CopyFile(path, filepath.Join(to, name), maxOneCopy-size)
		if size, files[name] = size+n, info; size > maxOneCopy {
			return fmt.Errorf("more than %d MiB of it have changed", maxOneCopy>>20)
		}
		return err
	})
	if err != nil {
		return "", errors.Join(err, removeTree(to))
	}
	c.made, c.sizes, c.total, c.last = c.made+1, append(c.sizes, size), c.total+size, files
	for len(c.sizes) > maxCopies || c.total > maxCopyBytes {
		_ = removeTree(c.path(dir, c.made-len(c.sizes)+1)) // Close tries again, and reports a failure.
		c.total, c.sizes = c.total-c.sizes[0], c.sizes[1:]
	}
	return to, nil
}
