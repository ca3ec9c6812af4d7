package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/osio"
)

// files is the file system on which backups are stored.
var files env.FS = privateFS{osio.RealFS()}

// privateFS creates files that only their owner can read.
type privateFS struct{ env.FS }

// Create implements env.FS.
func (privateFS) Create(name string) (env.File, error) {
	// An existing file would keep its mode, and a symbolic link would lead elsewhere.
	if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	f, err := osio.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	return privateFile{f}, nil
}

type privateFile struct{ *os.File }

// Write implements env.File. The data goes to the disk as it is written: one sync of a whole backup
// would hold up the log of a node on the same disk.
func (f privateFile) Write(p []byte) (int, error) {
	n, err := f.File.Write(p)
	osio.StartWriteback(f.File)
	return n, err
}

// SyncData implements env.File.
func (f privateFile) SyncData() error { return f.Sync() }

// cancelableFS opens files that cannot be read any more once ctx has ended.
type cancelableFS struct {
	env.FS
	ctx context.Context
}

// Open implements env.FS.
func (c cancelableFS) Open(name string) (env.File, error) {
	f, err := c.FS.Open(name)
	if err != nil {
		return nil, err
	}
	return cancelableFile{f, c.ctx}, nil
}

type cancelableFile struct {
	env.File
	ctx context.Context
}

func (f cancelableFile) Read(p []byte) (int, error) {
	if f.ctx.Err() != nil {
		return 0, exit.ErrInterrupted
	}
	return f.File.Read(p)
}

// lockName is the file in a directory that a running backup locks.
const lockName = "LOCK"

// lock keeps other backups from writing to the same destination.
func lock(name, place string) (io.Closer, error) {
	l, err := files.Lock(name)
	if _, opening := errors.AsType[*fs.PathError](err); opening && errors.Is(err, fs.ErrPermission) {
		return nil, exit.With(exit.Failure, fmt.Errorf("cannot lock %s: %w", place, err),
			"run the command as the owner of the directory; if another user has left files in it, give them to the owner with chown")
	}
	if err != nil {
		return nil, exit.With(exit.Failure, fmt.Errorf("cannot lock %s: %w", place, err), "wait if another backup is being made there")
	}
	return l, nil
}

// replaceable returns an error if the path exists and is not a backup (BAK-5).
func replaceable(path string) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return exit.Usagef("use - for standard output", "%s is not a file or a pipe", path)
	case info.Size() == 0:
		return nil
	}
	is, err := backup.IsBackup(files, path)
	if err == nil && !is {
		err = exit.Usagef("choose another name", "%s exists, and is not a backup", path)
	}
	return err
}
