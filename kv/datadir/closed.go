package datadir

import (
	"errors"
	"io/fs"

	"github.com/holdfastdb/holdfast/kv/env"
)

// ClosedFile exists while the node belongs to a secure cluster, which accepts only clients with
// certificates.
const ClosedFile = "CLOSED"

// WasClosed reports whether the node last ran in a secure cluster, as recorded by SetClosed.
func WasClosed(files env.FS, dir string) (bool, error) {
	_, found, err := readLines(files, dir, ClosedFile)
	if errors.Is(err, ErrDamaged) {
		return true, nil // only SetClosed writes it
	}
	return found, err
}

// SetClosed records whether the node belongs to a secure cluster.
func SetClosed(files env.FS, dir string, closed bool) error {
	if closed {
		return updateLines(files, dir, ClosedFile, []string{"this node only accepts callers with certificates: start it with --tls-dir"})
	}
	if err := files.Remove(files.PathJoin(dir, ClosedFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return files.SyncDir(dir)
}
