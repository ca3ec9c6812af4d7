package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"github.com/holdfastdb/holdfast/kv/node"
)

// The reasons why a data directory, or a file in it, cannot be used. Errors wrap one of them.
var (
	// ErrLocked: another process, or this one, uses the directory.
	ErrLocked = errors.New("the data directory is in use")
	// ErrEmpty: there is no data and the caller did not say that the node is new.
	ErrEmpty = errors.New("the data directory is empty or missing")
	// ErrForeign: there are files, and they are not Holdfast's.
	ErrForeign = errors.New("the directory holds something else")
	// ErrOtherNode: the directory belongs to another node of the cluster.
	ErrOtherNode = errors.New("the data directory belongs to another node")
	// ErrOtherCluster: the directory belongs to a node of another cluster.
	ErrOtherCluster = errors.New("the data directory belongs to another cluster")
	// ErrOtherKind: the directory belongs to a sharded cluster and this node to an unsharded
	// cluster, or vice versa.
	ErrOtherKind = errors.New("the data directory belongs to another kind of cluster")
	// ErrBadIdentity: the IDENTITY file cannot be parsed.
	ErrBadIdentity = errors.New("the IDENTITY file is damaged")
	// ErrDataMissing: the log or the engine once existed and is now missing.
	ErrDataMissing = errors.New("the node's data is gone")
	// ErrDamaged: a file does not match its checksum or is malformed.
	ErrDamaged = errors.New("the file is damaged")
	// ErrNewerFormat: a newer version of Holdfast wrote the directory, or the file.
	ErrNewerFormat = errors.New("a newer version of holdfast wrote it")
)

// Error describes why a data directory cannot be used, and what to do next.
type Error struct {
	// Dir is the directory.
	Dir string
	// Reason is, or wraps, one of the values above or the error of the file system.
	Reason error
	// Detail says what was found; it may be empty.
	Detail string
	// Next says what to do.
	Next string
}

func (e *Error) Error() string {
	msg := fmt.Sprintf("cannot open data directory %s: %v", e.Dir, e.Reason)
	if e.Detail != "" {
		msg += " (" + e.Detail + ")"
	}
	return msg + "; " + e.Next
}

func (e *Error) Unwrap() error { return e.Reason }

func ioError(path, what string, err error) error {
	return &Error{
		Dir: path, Reason: err, Detail: "tried to " + what + " it",
		Next: cmp.Or(Advice(err), "check that the path, its owner and its permissions are right and that the disk is healthy"),
	}
}

// Advice returns what to do about a disk or permission error, or "" for other errors.
func Advice(err error) string {
	switch {
	case errors.Is(err, ErrKept):
		return "leave its data directory as it is, and start it again when the other nodes are sound; see the runbook on damaged data"
	case errors.Is(err, node.ErrDiscarded):
		return "check the disk, then start the node again: it sets its data aside, and gets new replicas from the other nodes"
	case IsFull(err):
		return "free some space or inodes on the disk of the data directory, or enlarge it or the quota, then start the node again; its data is intact"
	case errors.Is(err, syscall.EROFS):
		return "the file system is read-only, perhaps because of an earlier error: check the system's log, mount it writable, then start the node again"
	case errors.Is(err, syscall.EIO):
		return "the disk is failing: check the system's log, then start the node again. If the disk has to be replaced, start the node with an empty data " +
			"directory and --rejoin"
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return "raise the limit on open files (ulimit -n), then start the node again"
	case errors.Is(err, fs.ErrPermission):
		return "check that the user who runs the node owns the data directory and everything in it"
	}
	return ""
}
