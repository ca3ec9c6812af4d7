package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"syscall"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/wal"
)

// The directories of the log and of the engine below the data directory.
const (
	WALDir    = "wal"
	EngineDir = "engine"
)

// LockFile is the name of the file that is locked while a process uses the directory.
const LockFile = "LOCK"

// Options specifies which data directory to open, and for which node.
type Options struct {
	FS env.FS
	// Path is the directory; it is created if necessary.
	Path string
	// Identity is the node that the directory must belong to.
	Identity Identity
	// Create allows an empty or missing directory, which then becomes this node's. Set it only if
	// this member is known never to have run before: a member that lost its disk must not come back
	// with an empty log (DDIR-9).
	Create bool
	// Rejoin allows an empty or missing directory for a member that lost its disk. If the data is
	// missing, the directory is marked, and the node has to rejoin its group under a new replica id
	// (DDIR-3). A directory whose creation did not finish is marked too, since it may have been
	// created after the loss as if for a new node. If the data is present, Rejoin has no effect.
	Rejoin bool
}

// Dir is an open, locked data directory.
type Dir struct {
	files env.FS
	path  string
	id    Identity
	state state
	// outdated is set if IDENTITY has an older format.
	outdated bool
	// mark is the rejoin mark, or nil if the node does not have to rejoin.
	mark *Mark
	lock io.Closer
}

// Open opens and locks a data directory, after checking that it belongs to this node and that the
// node's durable state is still present. All errors are *Error. Dir.Start starts the node.
func Open(opts Options) (*Dir, error) {
	opts.Identity.InitialMembers = slices.Sorted(slices.Values(opts.Identity.InitialMembers))
	if f := opts.Identity.InitialMembers; len(f) > 0 && !slices.Contains(f, opts.Identity.Node) {
		panic(fmt.Sprintf("datadir: Open for node %d, which is not one of the initial members %v", opts.Identity.Node, f))
	}
	exists, err := inspect(&opts)
	if err != nil {
		return nil, err
	}
	if !exists {
		if err := env.MakeDir(opts.FS, opts.Path, 0o700); err != nil {
			return nil, ioError(opts.Path, "create", err)
		}
	}
	lock, err := Lock(opts.FS, opts.Path)
	if err != nil {
		return nil, err
	}
	d := &Dir{files: opts.FS, path: opts.Path, id: opts.Identity, lock: lock}
	if err := d.claim(&opts); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return d, nil
}

// Lock locks a data directory. Errors are *Error, with ErrLocked if the directory is in use.
func Lock(files env.FS, dir string) (io.Closer, error) {
	lock, err := files.Lock(files.PathJoin(dir, LockFile))
	if err == nil {
		return lock, nil
	}
	_, opening := errors.AsType[*fs.PathError](err) // otherwise the locking itself failed
	if errors.Is(err, syscall.EAGAIN) || !opening && errors.Is(err, syscall.EACCES) || strings.Contains(err.Error(), "held by current process") {
		return nil, &Error{
			Dir: dir, Reason: ErrLocked, Detail: "its LOCK is held",
			Next: "stop the other holdfast that uses it, or give this one its own directory",
		}
	}
	return nil, ioError(dir, "lock", err)
}

// WALPath is the directory of the log.
func (d *Dir) WALPath() string { return d.files.PathJoin(d.path, WALDir) }

// EnginePath is the directory of the engine.
func (d *Dir) EnginePath() string { return d.files.PathJoin(d.path, EngineDir) }

// Path is the data directory itself.
func (d *Dir) Path() string { return d.path }

// MarkReady durably records that the log and the engine exist. From now on the directory is
// rejected if either is missing. Start calls it once both are open, before the node votes,
// acknowledges or responds. It also upgrades an IDENTITY that has an older format.
func (d *Dir) MarkReady() error {
	if d.state == stateReady && !d.outdated {
		return nil
	}
	if missing, err := d.missing(); err != nil {
		return err
	} else if missing != "" {
		panic("datadir: Dir.MarkReady, but " + missing)
	}
	return d.identify(d.id, stateReady)
}

// Close releases the lock. The log and the engine must already be closed.
func (d *Dir) Close() error { return d.lock.Close() }

// claim checks, under the lock, which node owns the directory, and takes ownership if none does.
func (d *Dir) claim(opts *Options) error {
	// Check again, since another process may have got here first.
	if _, err := inspect(opts); err != nil {
		return err
	}
	owner, err := ReadIdentity(d.files, d.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if opts.Rejoin {
			d.id.InitialMembers = nil
			if err := WriteMark(d.files, d.path, Mark{Reason: "the data directory was empty"}); err != nil {
				return ioError(d.path, "mark", err)
			}
		}
		if err := d.identify(d.id, stateCreating); err != nil {
			return err
		}
		return d.resume()
	case errors.Is(err, ErrNewerFormat):
		return &Error{Dir: d.path, Reason: err, Next: newerNext}
	case errors.Is(err, ErrBadIdentity):
		return &Error{Dir: d.path, Reason: err, Next: identityLostNext}
	case err != nil:
		return ioError(d.path, "read IDENTITY in", err)
	}
	if err := d.id.refusal(d.path, &owner.Identity); err != nil {
		return err
	}
	d.id.Level = owner.Level
	d.state, d.outdated = owner.state, owner.format < d.id.format()
	// The earliest versions did not record the initial members. In that case the given members are
	// recorded permanently.
	if len(owner.InitialMembers) > 0 || owner.format > 1 {
		d.id.InitialMembers = owner.InitialMembers
	}
	if err := d.resume(); err != nil {
		return err
	}
	return d.checkData(opts.Rejoin)
}

// checkData rejects a directory that has lost its log or its engine, unless the node is to rejoin.
func (d *Dir) checkData(rejoin bool) error {
	why := "the creation of the data directory was not finished when the node was told to rejoin"
	if d.state == stateReady {
		missing, err := d.missing()
		if err != nil || missing == "" {
			return err
		}
		why = missing
	} else if d.mark != nil || !rejoin {
		return nil
	}
	if rejoin {
		return d.SetAside(why)
	}
	return &Error{
		Dir: d.path, Reason: ErrDataMissing, Detail: why,
		Next: fmt.Sprintf("put the original files of node %d back; if they are lost, let the node rejoin: as it forgot its votes and "+
			"acknowledgements, its group replaces its replica, for which the other nodes must be a majority", d.id.Node),
	}
}

// missing describes which of the log and the engine is missing, or returns "" if both exist.
func (d *Dir) missing() (what string, err error) {
	for _, sub := range []string{WALDir, EngineDir} {
		names, err := d.files.List(d.files.PathJoin(d.path, sub))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", ioError(d.path, "read", err)
		}
		if len(names) == 0 {
			return sub + " is missing or empty", nil
		}
	}
	exists, err := wal.Exists(d.files, d.WALPath())
	if err != nil {
		return "", ioError(d.path, "read the log in", err)
	}
	if !exists {
		return WALDir + " holds no log, only other or empty files", nil
	}
	return "", nil
}

// Foreign returns the names that do not belong in a data directory without IDENTITY. A crash during
// creation can leave some of this package's files, and a fresh file system has lost+found.
func Foreign(names []string) []string {
	ours := []string{LockFile, IdentityFile + env.TempSuffix, MarkFile, MarkFile + env.TempSuffix, "lost+found"}
	return slices.DeleteFunc(slices.Sorted(slices.Values(names)), func(name string) bool { return slices.Contains(ours, name) })
}

// inspect examines the directory without changing it, and rejects it if it has foreign files or is
// unexpectedly empty. It reports whether the directory exists.
func inspect(opts *Options) (exists bool, err error) {
	names, err := opts.FS.List(opts.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, ioError(opts.Path, "read", err)
	}
	exists = err == nil
	if slices.Contains(names, IdentityFile) {
		return exists, nil
	}
	if foreign := Foreign(names); len(foreign) > 0 {
		next := "give an empty directory or the data directory of this node"
		if slices.Contains(names, WALDir) || slices.Contains(names, EngineDir) {
			next = identityLostNext
		}
		if n := len(foreign); n > 3 {
			foreign = append(foreign[:3], fmt.Sprintf("and %d more", n-3))
		}
		return exists, &Error{
			Dir: opts.Path, Reason: ErrForeign, Detail: "no IDENTITY, but " + strings.Join(foreign, ", "), Next: next,
		}
	}
	if !opts.Create && !opts.Rejoin {
		return exists, &Error{
			Dir: opts.Path, Reason: ErrEmpty,
			Next: fmt.Sprintf("check the path and that the disk is mounted; only if node %d of cluster %q has never run before, start "+
				"it as a new node; if its disk is lost, let it rejoin", opts.Identity.Node, opts.Identity.ClusterName),
		}
	}
	return exists, nil
}
