package storage

import (
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfastdb/holdfast/kv/env"
)

// CopyPebble copies a Pebble engine that is not open to a new directory. Tables never change, so
// both directories share them by hard links where the file system allows that.
func CopyPebble(from, to string, files env.FS) error {
	fs := pebbleFS(files)
	names, err := fs.List(from)
	if err == nil {
		err = env.MakeDir(files, to, 0o755)
	}
	if err != nil {
		return fmt.Errorf("storage: copy %s: %w", from, err)
	}
	for _, name := range names {
		copyFile := vfs.Copy
		switch {
		case name == "LOCK":
			continue
		case isTable(name), strings.HasSuffix(name, ".blob"):
			copyFile = vfs.LinkOrCopy
		}
		if err := copyFile(fs, fs.PathJoin(from, name), fs.PathJoin(to, name)); err != nil {
			return fmt.Errorf("storage: copy %s to %s: %w", fs.PathJoin(from, name), to, err)
		}
	}
	return files.SyncDir(to)
}
