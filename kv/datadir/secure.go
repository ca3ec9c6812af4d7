package datadir

import (
	"errors"
	"io/fs"

	"github.com/holdfastdb/holdfast/kv/env"
)

// SecureFile exists while the node belongs to a secure cluster, which accepts only clients with
// certificates.
const SecureFile = "CLOSED"

// WasSecure reports whether the node last ran in a secure cluster, as recorded by SetSecure.
func WasSecure(files env.FS, dir string) (bool, error) {
	_, found, err := readLines(files, dir, SecureFile)
	if errors.Is(err, ErrDamaged) {
		return true, nil // only SetSecure writes it
	}
	return found, err
}

// SetSecure records whether the node belongs to a secure cluster.
func SetSecure(files env.FS, dir string, secure bool) error {
	if secure {
		return updateLines(files, dir, SecureFile, []string{"this node only accepts callers with certificates: start it with --tls-dir"})
	}
	if err := files.Remove(files.PathJoin(dir, SecureFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return files.SyncDir(dir)
}
