package recovery

import (
	"errors"
	"io"
	"io/fs"
	"slices"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
)

const (
	// PartialSuffix ends the name under which a new directory is built, next to its final place.
	PartialSuffix = ".partial"
	// partialInside is where the data is built if the new directory exists already. Such a
	// directory may be a mount point or a symbolic link, so it cannot be replaced by a rename. No
	// node starts in a directory that has this name but no IDENTITY.
	partialInside = "recovery" + PartialSuffix
)

// dataNames are the files that are moved into an existing directory before IDENTITY, which
// completes it.
var dataNames = []string{datadir.WALDir, datadir.EngineDir, datadir.SecureFile}

// target is the new directory while it is built under a temporary name (RECO-2).
type target struct {
	files         env.FS
	path, partial string
	// lock is held if the directory existed before, and nil otherwise.
	lock io.Closer
}

// openTarget prepares for building a directory that is missing or empty. It deletes the remains of
// an interrupted attempt, and nothing else.
func openTarget(files env.FS, path string) (*target, error) {
	info, err := files.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		t := &target{files: files, path: path, partial: path + PartialSuffix}
		return t, t.removeRemains()
	case err != nil:
		return nil, err
	case !info.IsDir():
		return nil, refused(nameAnother, "%s exists and is not a directory", path)
	}
	t := &target{files: files, path: path, partial: files.PathJoin(path, partialInside)}
	if err := t.checkEmpty(); err != nil { // before a lock file is created in it
		return nil, err
	}
	if t.lock, err = datadir.Lock(files, path); err != nil {
		return nil, err
	}
	if err = t.checkEmpty(); err == nil {
		err = t.removeRemains()
	}
	if err != nil {
		return nil, errors.Join(err, t.close())
	}
	return t, nil
}

const nameAnother = "name a directory that is empty or does not exist yet"

// checkEmpty rejects an existing directory that has more than the remains of an interrupted
// attempt.
func (t *target) checkEmpty() error {
	names, err := t.files.List(t.path)
	if err != nil {
		return err
	}
	interrupted := slices.Contains(names, partialInside)
	for _, name := range slices.Sorted(slices.Values(names)) {
		ours := name == datadir.LockFile || name == partialInside || interrupted && slices.Contains(dataNames, name)
		if !ours && name != "lost+found" {
			return refused(nameAnother, "%s exists and is not empty: it contains %s", t.path, name)
		}
	}
	return nil
}

// removeRemains deletes what an earlier attempt has left, unless that attempt is still running.
func (t *target) removeRemains() error {
	names, err := t.files.List(t.partial)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	ours := append([]string{
		datadir.LockFile, datadir.IdentityFile, datadir.IdentityFile + env.TempSuffix, datadir.SecureFile + env.TempSuffix,
	}, dataNames...)
	for _, name := range names {
		if !slices.Contains(ours, name) {
			return refused("move it away", "%s has other files than those of an interrupted recovery, such as %s", t.partial, name)
		}
	}
	lock, err := datadir.Lock(t.files, t.partial)
	if err != nil {
		return err
	}
	return errors.Join(lock.Close(), t.discard())
}

// discard deletes what was built. The temporary directory is deleted last, since it marks the rest
// as ours.
func (t *target) discard() error {
	if t.lock != nil {
		for _, name := range dataNames {
			if err := t.files.RemoveAll(t.files.PathJoin(t.path, name)); err != nil {
				return err
			}
		}
		if err := t.files.SyncDir(t.path); err != nil {
			return err
		}
	}
	return t.files.RemoveAll(t.partial)
}

// publish moves what was built to its final place, durably.
func (t *target) publish() error {
	if t.lock == nil {
		if err := t.files.Rename(t.partial, t.path); err != nil {
			return err
		}
		return t.files.SyncDir(t.files.PathDir(t.path))
	}
	built, err := t.files.List(t.partial)
	if err != nil {
		return err
	}
	for _, name := range append(slices.Clone(dataNames), datadir.IdentityFile) {
		if !slices.Contains(built, name) {
			continue
		}
		err := t.files.Rename(t.files.PathJoin(t.partial, name), t.files.PathJoin(t.path, name))
		if err == nil {
			err = t.files.SyncDir(t.path)
		}
		if err != nil {
			return err
		}
	}
	return t.files.RemoveAll(t.partial)
}

func (t *target) close() error {
	if t.lock == nil {
		return nil
	}
	return t.lock.Close()
}
